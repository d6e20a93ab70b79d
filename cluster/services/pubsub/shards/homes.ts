/** The home of a shard channel: the node at which its subscriptions are registered. */

import { bytesOfText } from '../../../bytes/short-bytes.js';
import type { NodeId, Ring } from '../../../ring/ring.js';
import { type Partition, partitionOf, slotOf } from '../../../ring/slots.js';
import type { Neighbour } from '../neighbour.js';

export class Homes {
  constructor(
    readonly self: NodeId,
    readonly ring: () => Ring,
    readonly neighbours: ReadonlyMap<NodeId, Neighbour>,
  ) {}

  /** Placement patterns do not apply, so this is the slot to which a cluster client sends the channel's commands. */
  partitionOf(channel: string): Partition {
    return partitionOf(slotOf(bytesOfText(channel)), this.ring().partitionCount);
  }

  /** The first reachable node of the preference list. Nodes may disagree about it. */
  of(partition: Partition): NodeId {
    const ring = this.ring();
    return (
      ring.firstOf(partition, 1).find(this.#reaches) ?? ring.preferenceList(partition).find(this.#reaches) ?? this.self
    );
  }

  /** The reachable nodes that register their subscriptions at homes, instead of announcing them. */
  registrants(): Neighbour[] {
    return [...this.neighbours.values()].filter(({ epoch, peer }) => epoch !== 0 && peer.reachable());
  }

  /** Calls `ask` once for each registrant except `skipped`, including those that appear meanwhile. */
  async askRegistrants(ask: (registrant: Neighbour) => Promise<void>, skipped?: NodeId): Promise<void> {
    const asked = new Set([skipped]);
    for (;;) {
      const left = this.registrants().filter(({ peer }) => !asked.has(peer.id));
      if (left.length === 0) return;
      for (const { peer } of left) asked.add(peer.id);
      await Promise.all(left.map(ask));
    }
  }

  readonly #reaches = (id: NodeId): boolean => id === this.self || this.neighbours.get(id)?.peer.reachable() === true;
}
