/**
 * Marks the placements in which this node may act as leader without waiting (`Placement.ledAt`). A mark outlasts every
 * change of eligibility that gives this node no further key of the placement: another node can take a key only with
 * this node's confirmation, or by revoking it.
 */
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Placement } from '../../placement/placement.js';
import type { Routes } from '../../placement/routes.js';
import type { World } from '../../ports/world.js';
import type { NodeId } from '../../ring/ring.js';
import type { LeaderRule } from './leader-rule.js';

interface MarkDependencies {
  readonly world: Pick<World, 'clock'>;
  readonly self: NodeId;
  readonly routes: Routes;
  readonly keyspaces: Pick<Keyspaces, 'ns'>;
  readonly writersMin: number;
}

export class LedPlacements {
  /** Incremented to remove all marks. */
  #stamp = 1;

  constructor(private readonly deps: MarkDependencies) {}

  /** HOT PATH. Whether all keys that this node leads in the placement are confirmed. */
  has(placement: Placement): boolean {
    return placement.ledAt === this.#stamp;
  }

  /** Call only while the view is confirmed. */
  add(placement: Placement): void {
    placement.ledAt = this.#stamp;
    this.#beginPeriod(placement);
  }

  /** Call only while the view is confirmed. Covers the partitions that have had no request yet. */
  addAll(rule: LeaderRule): void {
    for (const placement of this.#asPrimary())
      if (!this.has(placement) && this.#mayLead(rule, placement)) this.add(placement);
  }

  clear(): void {
    this.#stamp++;
  }

  /** Removes the marks that the new rule outdates. Returns whether it gives this node any key. */
  review(before: LeaderRule, after: LeaderRule): boolean {
    const { routes, self } = this.deps;
    const keys = after.keysToCompare(before);
    const kept = new Set<Placement>();
    let hasGained = false;
    for (const placement of this.#asPrimary()) {
      const isGained = (key: string | undefined): boolean =>
        after.leaderOf(placement, key)?.id === self && before.leaderOf(placement, key)?.id !== self;
      if (keys.some(isGained)) hasGained = true;
      else if (this.#mayLead(after, placement)) kept.add(placement);
    }
    for (const placement of routes.cachedPlacements()) if (!kept.has(placement)) placement.ledAt = 0;
    return hasGained;
  }

  /**
   * A node that returns may have been cut off, and may bring writes that bypassed this leader. Large collections are
   * therefore compared again where it is a replica, or everywhere if it is a write quorum alone.
   */
  noteReturnOf(id: NodeId): void {
    const { routes, writersMin } = this.deps;
    for (const placement of routes.cachedPlacements()) {
      const isReplica = placement.targets.findIndex((target) => target.id === id) < placement.written;
      if (this.has(placement) && (isReplica || writersMin === 1)) this.#beginPeriod(placement);
    }
  }

  #beginPeriod(placement: Placement): void {
    placement.ledSinceUs = Math.max(this.deps.world.clock.monotonicUs(), placement.ledSinceUs + 1);
  }

  #mayLead(rule: LeaderRule, placement: Placement): boolean {
    const leader = rule.leaderOf(placement);
    return leader !== undefined && (!rule.isUniform || leader.id === this.deps.self);
  }

  #asPrimary(): Placement[] {
    const { keyspaces, routes } = this.deps;
    const own = keyspaces.ns.flatMap((n) => routes.own(n).map((partition) => routes.placement(partition, n)));
    return own.filter(({ isPrimary }) => isPrimary);
  }
}
