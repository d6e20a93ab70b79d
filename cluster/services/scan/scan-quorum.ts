/**
 * Determines which nodes must respond to a scan of a partition. This depends on a keyspace's N and R, so each class of
 * keyspaces has its own quorum. A scan queries all classes together.
 */

import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Placement } from '../../placement/placement.js';
import type { Target } from '../../placement/target.js';
import type { LeaderView } from '../../quorum/eligibility/leader-view.js';

/** The keyspaces with the same N and the same setting of `sloppy`. */
export interface QuorumClass {
  readonly n: number;
  readonly sloppy: boolean;
  /** The highest R of these keyspaces. */
  readonly r: number;
  /** The W of each of these keyspaces whose reads must see all acknowledged writes despite fallbacks. */
  readonly freshWs: readonly number[];
}

/** The nodes to query for one class of keyspaces. */
export interface ScanQuorum extends Pick<QuorumClass, 'freshWs'> {
  readonly placement: Placement;
  readonly primaries: readonly Target[];
  /** Fallback nodes, in preference order. */
  readonly fallbacks: readonly Target[];
  /** Number of responses required. */
  readonly needed: number;
}

/** Groups the configured keyspaces into classes. */
export function quorumClasses(keyspaces: Pick<Keyspaces, 'rows'>): readonly QuorumClass[] {
  const classes = new Map<string, QuorumClass>();
  for (const row of keyspaces.rows()) {
    const name = `${row.n} ${row.sloppy}`;
    const { r = 1, freshWs = [] } = classes.get(name) ?? {};
    const isFresh = row.sloppy && row.r + row.w > row.n;
    classes.set(name, {
      n: row.n,
      sloppy: row.sloppy,
      r: Math.max(row.r, r),
      freshWs: isFresh ? [...freshWs, row.w] : freshWs,
    });
  }
  return [...classes.values()];
}

/** Returns the index in `classes` of the key's class. */
export function quorumClassOf(classes: readonly QuorumClass[], keyspaces: Keyspaces, key: string): number {
  if (classes.length === 1) return 0;
  const row = keyspaces.of(key);
  return classes.findIndex(({ n, sloppy }) => n === row.n && sloppy === row.sloppy);
}

export function scanQuorumOf({ r, sloppy, freshWs }: QuorumClass, placement: Placement): ScanQuorum {
  const { targets, n } = placement;
  return {
    placement,
    freshWs,
    primaries: targets.slice(0, n),
    fallbacks: sloppy ? targets.slice(n) : [],
    needed: Math.min(r, n),
  };
}

/**
 * How many more responses the class needs at least. A primary of one class may be a fallback of another, so fallbacks
 * do not count while other responses are `awaited`.
 */
export function missingResponses(
  leaders: Pick<LeaderView, 'areAllCaughtUp' | 'mayMissWrites'>,
  { primaries, fallbacks, needed, placement, freshWs }: ScanQuorum,
  responders: readonly Target[],
  awaited: boolean,
): number {
  const holders = responders.filter((target) => primaries.includes(target));
  const counted = awaited ? holders : [...holders, ...responders.filter((target) => fallbacks.includes(target))];
  if (counted.length < needed) return needed - counted.length;
  if (holders.length > 0 && leaders.areAllCaughtUp) return 0;
  return Number(freshWs.some((w) => leaders.mayMissWrites(placement, w, counted)));
}
