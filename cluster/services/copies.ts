/**
 * The definition of a complete copy, on which the health signals rest. A node has a complete copy of a replication
 * group if it holds the group, can be reached, and has caught up on the writes that it missed. Only the node itself
 * knows the other conditions: its store works and is undamaged, it has recovered the writes that it rejected, it has validated the
 * partition, and it is a voter for any strict keys.
 */
import type { Membership } from '../membership/membership.js';
import type { Keyspaces } from '../placement/keyspaces/keyspaces.js';
import type { Routes } from '../placement/routes.js';
import { isReachable, type Target } from '../placement/target.js';
import type { LeaderSelection } from '../quorum/eligibility/leader-selection.js';
import type { CatchUp } from '../repair/anti-entropy/catch-up.js';
import type { HintedHandoff } from '../repair/handoff/hinted-handoff.js';
import type { ReplicationGroup } from '../repair/rebalance/roles.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { Replica } from '../storage/replica/replica.js';
import type { Strict } from '../strict/strict.js';
import type { DerivedData } from './derived-data.js';

interface CopiesDependencies {
  readonly derived: DerivedData;
  readonly membership: Membership;
  readonly keyspaces: Pick<Keyspaces, 'ns' | 'rows'>;
  readonly catchUp: Pick<CatchUp, 'awaits' | 'isFilling' | 'lacksRejectedWrites'>;
  readonly routes: Routes;
  readonly leaders: Pick<LeaderSelection, 'isNodeCaughtUp' | 'termOf' | 'via'>;
  readonly hints: Pick<HintedHandoff, 'hintCountFor'>;
  readonly replica: Pick<Replica, 'damage' | 'health' | 'serves'>;
  readonly strict: Pick<Strict, 'voterState'>;
}

/** A partition is listed if it qualifies in any keyspace. */
export interface MissingCopies {
  /** Partitions with fewer complete copies than N, or than the number of members if that is lower. */
  readonly short: readonly Partition[];
  /** Those of them that have no complete copy. */
  readonly withoutCopy: readonly Partition[];
  /** The nodes that should have the missing copies. */
  readonly nodes: readonly NodeId[];
}

export class Copies {
  constructor(private readonly deps: CopiesDependencies) {}

  /** The nodes that have a complete copy of the group, as far as this node knows. */
  completeAt(group: ReplicationGroup): NodeId[] {
    const { targets, written } = this.deps.routes.placement(group.partition, group.n);
    return targets.slice(0, written).flatMap((target) => (this.#isComplete(target, group) ? target.id : []));
  }

  /** The partitions of which this node has a complete copy, for keyspaces with N = `n`, and all derived data. */
  own(n: number): Partition[] {
    const { catchUp, derived, membership, routes, strict } = this.deps;
    if (catchUp.isFilling) return [];
    const self = { id: membership.self.id, peer: undefined };
    const counts = (group: ReplicationGroup): boolean =>
      this.#isComplete(self, group) && strict.voterState(group) !== 'pending' && !derived.awaits(group.partition);
    return routes.own(n).filter((partition) => counts({ partition, n }));
  }

  /** The partitions of this node whose stored rows are damaged. */
  damaged(): Partition[] {
    const { keyspaces, replica, routes } = this.deps;
    // While partitions move, this node may hold one for a lower N only.
    return [
      ...new Set(keyspaces.ns.flatMap((n) => routes.own(n).filter((partition) => replica.damage.has(partition)))),
    ];
  }

  /** Those of `damaged` of which no node has a complete copy, in some keyspace. */
  damagedOnlyCopies(): Partition[] {
    const { ns } = this.deps.keyspaces;
    return this.damaged().filter((partition) => ns.some((n) => this.completeAt({ partition, n }).length === 0));
  }

  missing(): MissingCopies {
    const { keyspaces, membership, routes } = this.deps;
    const memberCount = membership.members().length;
    const short = new Set<Partition>();
    const withoutCopy = new Set<Partition>();
    const nodes = new Set<NodeId>();
    for (let partition = 0 as Partition; partition < routes.partitionCount; partition++) {
      for (const n of keyspaces.ns) {
        const complete = this.completeAt({ partition, n });
        if (complete.length >= Math.min(n, memberCount)) continue;
        short.add(partition);
        if (complete.length === 0) withoutCopy.add(partition);
        for (const id of membership.ring().firstOf(partition, n)) if (!complete.includes(id)) nodes.add(id);
      }
    }
    return { short: [...short], withoutCopy: [...withoutCopy], nodes: [...nodes] };
  }

  /**
   * With weak quorums, a read can miss a key instead of failing. Returns undefined while that is likely, and otherwise
   * a number that grows whenever a node returns. It is always 0 without such keyspaces.
   */
  readEpoch({ withoutCopy, nodes }: MissingCopies): number | undefined {
    const { keyspaces, leaders, membership } = this.deps;
    if (keyspaces.rows().every(({ n, r, w, sloppy, strict }) => strict || (r + w > n && (w > 1 || !sloppy)))) return 0;
    if (withoutCopy.length > 0 || nodes.some((id) => leaders.termOf(id) > 0)) return undefined;
    return Math.max(...membership.nodes().map(({ id }) => Math.abs(leaders.termOf(id))));
  }

  #isComplete(target: Target, group: ReplicationGroup): boolean {
    const { catchUp, hints, membership, leaders, replica, strict } = this.deps;
    if (!membership.holds(target.id, group.partition, group.n) || !leaders.isNodeCaughtUp(target)) return false;
    if (hints.hintCountFor(target.id)) return false;
    if (target.peer !== undefined) return isReachable(target) || leaders.via(target.id) !== undefined;
    if (replica.health.isStoreFailing || catchUp.lacksRejectedWrites || this.#mayLackSoleWrites(group)) return false;
    if (replica.damage.has(group.partition)) return false;
    // The old and the new voter overlap while a partition moves, so only `own` excludes a pending one.
    return replica.serves(group.partition) && strict.voterState(group) !== 'excluded';
  }

  /** With W = 1, any other holder may have the only copy of a write that this node missed. */
  #mayLackSoleWrites({ partition, n }: ReplicationGroup): boolean {
    const { catchUp, keyspaces, routes } = this.deps;
    if (!keyspaces.rows().some((row) => row.n === n && row.w === 1)) return false;
    const { targets, written } = routes.placement(partition, n);
    return targets.slice(0, written).some(({ id }) => catchUp.awaits(id));
  }
}
