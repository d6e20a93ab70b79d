/** A home's side of shard channels: the subscriber counts that other nodes have registered here. */

import type { NodeId } from '../../../ring/ring.js';
import type { Homes } from './homes.js';
import type { ChannelCount, Listing, ShardRequest } from './shard-messages.js';

interface Registration {
  readonly epoch: number;
  /** The partitions for which the node uses this home throughout the epoch. */
  readonly partitions: ReadonlySet<number>;
  readonly counts: Map<string, number>;
  isComplete: boolean;
}

export class Registry {
  readonly #byNode = new Map<NodeId, Registration>();

  constructor(private readonly homes: Homes) {}

  /** Returns false if the first part of the registration is missing. */
  register(from: NodeId, { epoch, partitions, isLast, counts }: ShardRequest & { kind: 'register' }): boolean {
    if (partitions !== undefined)
      this.#byNode.set(from, { epoch, partitions: new Set(partitions), counts: new Map(), isComplete: false });
    const registration = this.#byNode.get(from);
    if (registration === undefined || !this.change(from, epoch, counts)) return false;
    registration.isComplete = isLast;
    return true;
  }

  /** Returns false if the node has no registration for this epoch. */
  change(from: NodeId, epoch: number, counts: readonly ChannelCount[]): boolean {
    const registration = this.#byNode.get(from);
    if (registration?.epoch !== epoch) return false;
    for (const { name, count } of counts) {
      if (count === 0) registration.counts.delete(name);
      else registration.counts.set(name, count);
    }
    return true;
  }

  remove(node: NodeId): void {
    this.#byNode.delete(node);
  }

  /** HOT PATH. Covers the reachable nodes, other than `requester`, whose current epoch has the channel's home here. */
  listing(channel: string, partition: number, requester: NodeId): Listing & { counts: Map<NodeId, number> } {
    const counts = new Map<NodeId, number>();
    let digest = 0;
    for (const [id, registration] of this.#byNode) {
      if (id === requester || !registration.isComplete || !registration.partitions.has(partition)) continue;
      const neighbour = this.homes.neighbours.get(id);
      if (neighbour?.epoch !== registration.epoch || !neighbour.peer.reachable()) continue;
      digest += registration.epoch;
      const count = registration.counts.get(channel);
      if (count !== undefined) counts.set(id, count);
    }
    return { digest, counts };
  }
}
