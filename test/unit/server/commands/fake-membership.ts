/** A fake membership that tests control directly. */
import assert from 'node:assert';
import type {
  ElasticMembership,
  GossipStats,
  Member,
  MemberAddress,
  MemberState,
} from '../../../../cluster/membership/membership.js';
import { nodeIdOf } from '../../../../cluster/membership/static-membership.js';
import { claim } from '../../../../cluster/ring/claim.js';
import { type NodeId, Ring } from '../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../cluster/ring/slots.js';

export const PARTITIONS = 64;

/** Returns the member at 10.0.0.k, with client port 7000 + k and peer port 17000 + k. */
export function memberAt(k: number, zone = '', weight = 1): Member {
  const host = `10.0.0.${k}`;
  return { id: nodeIdOf(host, 17_000 + k), host, port: 7000 + k, peerPort: 17_000 + k, zone, weight };
}

export class FakeMembership implements ElasticMembership {
  readonly self: Member;
  /** The recorded calls to `leave`, `forget` and `meet`. */
  readonly calls: string[] = [];
  /** The error that `leave`, `forget` and `meet` resolve with, or undefined for success. */
  reason: string | undefined;
  ownState: MemberState = 'member';
  #members: readonly Member[];
  #leaving: readonly Member[] = [];
  #ring: Ring;
  readonly #ownership = new Map<NodeId, Set<number>>();
  readonly #callbacks: (() => void)[] = [];

  /** The first member is the local node. Each member initially holds the partitions for which it is a primary. */
  constructor(members: readonly Member[]) {
    const [self] = members;
    assert(self !== undefined);
    this.self = self;
    this.#members = members;
    this.#ring = new Ring(claim(PARTITIONS, members), members);
    for (const { id } of members) this.#ownership.set(id, new Set(this.assignedTo(id)));
  }

  /** Returns the partitions for which the node is a primary, with N = 3. */
  assignedTo(id: NodeId): Partition[] {
    const partitions = Array.from({ length: PARTITIONS }, (_, partition) => partition as Partition);
    return partitions.filter((partition) => this.#ring.preferenceList(partition).slice(0, 3).includes(id));
  }

  /** Adds a node that holds no partitions yet. */
  join(member: Member): void {
    this.#change([...this.#members, member]);
  }

  /** Removes a node from the ring. The node still holds its partitions. */
  depart(id: NodeId): void {
    this.#leaving = [...this.#leaving, ...this.#members.filter((member) => member.id === id)];
    this.#change(this.#members.filter((member) => member.id !== id));
  }

  /** Replaces the set of partitions that the node holds. */
  setOwnership(id: NodeId, partitions: Iterable<Partition>): void {
    this.#ownership.set(id, new Set(partitions));
    for (const callback of this.#callbacks) callback();
  }

  members(): readonly Member[] {
    return this.#members;
  }

  nodes(): readonly Member[] {
    return [...this.#members, ...this.#leaving];
  }

  ring(): Ring {
    return this.#ring;
  }

  holds(id: NodeId, partition: Partition): boolean {
    return this.#ownership.get(id)?.has(partition) === true;
  }

  onChange(callback: () => void): void {
    this.#callbacks.push(callback);
  }

  declare(): Promise<void> {
    return Promise.resolve();
  }

  leave(): Promise<string | undefined> {
    return this.#recordCall('leave');
  }

  useNeighbours(): Promise<string | undefined> {
    return this.#recordCall('useNeighbours');
  }

  spread(): Promise<string | undefined> {
    return this.#recordCall('spread');
  }

  forget(id: NodeId): Promise<string | undefined> {
    return this.#recordCall(`forget ${id}`);
  }

  meet({ host, port, peerPort }: MemberAddress): Promise<string | undefined> {
    return this.#recordCall(`meet ${host}:${port}@${peerPort}`);
  }

  onDuplicate(): void {
    // The fake never reports a duplicate node.
  }

  gone(): Promise<boolean> {
    return Promise.resolve(true);
  }

  unchangedSinceUs(): number {
    return 0;
  }

  state(): MemberState {
    return this.ownState;
  }

  stats(): GossipStats {
    return { events: 5, historyDigest: 'ab'.repeat(8), ownershipDigest: 'cd'.repeat(8), lastGossipMsAgo: 250 };
  }

  #recordCall(call: string): Promise<string | undefined> {
    this.calls.push(call);
    return Promise.resolve(this.reason);
  }

  #change(members: readonly Member[]): void {
    const owners = claim(PARTITIONS, members, this.#ring.owners);
    this.#members = members;
    this.#ring = new Ring(owners, members);
    for (const callback of this.#callbacks) callback();
  }
}
