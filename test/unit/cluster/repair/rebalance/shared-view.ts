/** A fake membership whose changes reach all nodes of a test instantly. */
import assert from 'node:assert/strict';
import type { Member, MemberState, OwnershipChange } from '../../../../../cluster/membership/membership.js';
import type { RebalanceMembership } from '../../../../../cluster/repair/rebalance/rebalance-node.js';
import { groupIdOf } from '../../../../../cluster/repair/rebalance/transfer-rows.js';
import { claim } from '../../../../../cluster/ring/claim.js';
import { type NodeId, Ring } from '../../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import type { ManualWorld } from '../../storage/disk/manual-world.js';

/** The state shared by all nodes' views. */
export class SharedMembership {
  members: Member[] = [];
  leaving: Member[] = [];
  ring: Ring | undefined;
  readonly ownership = new Map<NodeId, Set<number>>();
  readonly views = new Set<SharedView>();
  changedUs = 0;
  ringUs = 0;
  #owners: readonly NodeId[] | undefined;

  constructor(
    readonly world: ManualWorld,
    readonly partitionCount: number,
  ) {}

  change(members: Member[], leaving: Member[]): void {
    this.members = [...members].sort((a, b) => (a.id < b.id ? -1 : 1));
    this.leaving = leaving;
    this.#owners = claim(this.partitionCount, this.members, this.#owners);
    this.ring = new Ring(this.#owners, this.members);
    this.ringUs = this.world.clock.monotonicUs();
    this.notify();
  }

  notify(): void {
    this.changedUs = this.world.clock.monotonicUs();
    for (const view of this.views) view.changed();
  }
}

export class SharedView implements RebalanceMembership {
  readonly #callbacks: (() => void)[] = [];

  constructor(
    readonly self: Member,
    readonly truth: SharedMembership,
  ) {
    truth.views.add(this);
  }

  members(): readonly Member[] {
    return this.truth.members;
  }

  nodes(): readonly Member[] {
    return [...this.truth.members, ...this.truth.leaving];
  }

  ring(): Ring {
    assert(this.truth.ring !== undefined);
    return this.truth.ring;
  }

  holds(id: NodeId, partition: Partition, n: number): boolean {
    return this.truth.ownership.get(id)?.has(groupIdOf({ partition, n })) === true;
  }

  onChange(callback: () => void): void {
    this.#callbacks.push(callback);
  }

  changed(): void {
    for (const callback of this.#callbacks) callback();
  }

  /** Syncs all earlier writes to disk, as the real membership does. */
  sync: () => Promise<void> = () => Promise.resolve();

  async declare(changes: readonly OwnershipChange[]): Promise<void> {
    await this.sync();
    const held = this.truth.ownership.get(this.self.id) ?? new Set();
    this.truth.ownership.set(this.self.id, held);
    for (const { partition, n, holds } of changes) {
      if (holds) held.add(groupIdOf({ partition, n }));
      else held.delete(groupIdOf({ partition, n }));
    }
    this.truth.notify();
  }

  leave(): void {
    const { members, leaving } = this.truth;
    this.truth.change(
      members.filter(({ id }) => id !== this.self.id),
      [...leaving, this.self],
    );
  }

  forget(id: NodeId): void {
    const { members, leaving } = this.truth;
    const without = (nodes: Member[]): Member[] => nodes.filter((member) => member.id !== id);
    this.truth.ownership.delete(id);
    this.truth.change(without(members), without(leaving));
  }

  gone(): Promise<boolean> {
    this.forget(this.self.id);
    return Promise.resolve(true);
  }

  unchangedSinceUs(): number {
    return this.truth.changedUs;
  }

  state(): MemberState {
    if (this.truth.members.includes(this.self)) return 'member';
    return this.truth.leaving.includes(this.self) ? 'leaving' : 'gone';
  }
}
