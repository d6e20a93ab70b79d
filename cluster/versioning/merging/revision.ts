import type { Dot, VersionVector } from '../object.js';

/**
 * What a node knows about the versions that may still arrive (`cluster/quorum/horizon.ts`). Times are hybrid clock
 * counters.
 */
export interface Settling {
  /** Every write that is concurrent with a write before this time has arrived. */
  readonly settled: number;
  /** Like `settled`, but also no stale replica can return. Only then may a clock forget an actor. */
  readonly prunable: number;
  /** Expired data from this time on is kept, because another site or a cut-off node may have renewed it. */
  readonly renewable: number;
  /** See `Ttl.aheadMs`. */
  readonly aheadMs: number;
}

/** The rows of a large collection that a deletion hides. */
export interface HiddenRows {
  readonly clock: VersionVector;
  /** Whether rows that the deletion has not seen may still arrive without a newer header. */
  readonly isAwaiting: boolean;
}

/** The circumstances of one write. */
export interface Revision extends Settling {
  readonly dot: Dot;
  readonly nowMs: number;
  readonly key: RevisedKey;
}

export interface RevisedKey {
  /** The origin of a string that is created by modifying a missing key. Undefined if the key may exist elsewhere. */
  readonly absentOrigin: Dot | undefined;
  /** Set if other sites replicate the key. Tombstones from before this time may have been reaped here only. */
  readonly reapedBefore: number | undefined;
  readonly hiddenRows: HiddenRows;
  /** Whether the key holds a live large collection. Only then have its rows been compared with the other replicas. */
  readonly isManyRows: boolean;
}
