/**
 * HOT PATH. The time of a batch's jobs. A key's leader decides when the key expires, so a job must agree with what the
 * leader tells readers before it locks the key, and after it unlocks it.
 */

import { SKEW_US_MAX } from '../membership/clocks/limits.js';
import type { Clock } from '../ports/clock.js';
import { lastDeadlineMs } from '../versioning/deadlines.js';
import type { Slot } from './slot.js';

/** Two clocks that differ by more than this are not both right, and the local one is used. */
const DIFFERENCE_MS_MAX = (2 * SKEW_US_MAX) / 1000;

export class BatchClock {
  /** The latest time at which a leader has locked a key, by that leader's clock. */
  #lockedMs = 0;
  /** The most by which a leader's clock may be behind the local one. */
  #lagMs = 0;
  /** The time of the latest run, and the time beyond which only a lock moves later runs. */
  #runMs = 0;
  #stopMs = Number.POSITIVE_INFINITY;

  constructor(private readonly clock: Clock) {}

  /** The time for a job that starts now. */
  nowMs(): number {
    this.#runMs = Math.max(Math.min(this.clock.nowMs(), this.#stopMs), this.#lockedMs);
    return this.#runMs;
  }

  /** Call after a run or a load. An open large hash keeps its fields, so later runs should precede their deadlines. */
  stopBeforeFields(slots: readonly Slot[]): void {
    for (const { manyRows } of slots) {
      if (manyRows !== undefined)
        this.#stopMs = Math.min(this.#stopMs, Math.max(this.#runMs, manyRows.expiries.firstMs - 1));
    }
  }

  /** Call after locking keys that a run may have used already. `leaderMs` is the time of another node's grant. */
  noteLock(leaderMs?: number): void {
    const ownMs = this.clock.nowMs();
    const lockedMs = leaderMs === undefined || Math.abs(leaderMs - ownMs) > DIFFERENCE_MS_MAX ? ownMs : leaderMs;
    this.#lockedMs = Math.max(this.#lockedMs, lockedMs);
    this.#lagMs = Math.max(this.#lagMs, ownMs - lockedMs);
  }

  /**
   * Whether one of the keys, or a field, expired after a run's time, but before the batch had all its locks. A large
   * hash that an earlier run has opened may also show a field that expired before this run.
   */
  hasExpiredSince(runMs: number, slots: readonly Slot[]): boolean {
    const lockedMs = this.#lockedMs;
    return slots.some(
      ({ key: { object }, manyRows }) =>
        (lockedMs > runMs && object !== null && lastDeadlineMs(object, lockedMs) > runMs) ||
        (manyRows !== undefined && manyRows.expiries.firstMs <= Math.max(lockedMs, runMs)),
    );
  }

  /** How long the locks must be kept, until every leader has reached the deadlines that the jobs saw as passed. */
  leadersBehindMs(slots: Iterable<Slot>): number {
    const slowestMs = this.clock.nowMs() - this.#lagMs;
    let passedMs = 0;
    for (const { key, nowMs } of slots) {
      if (key.object !== null && nowMs > slowestMs) passedMs = Math.max(passedMs, lastDeadlineMs(key.object, nowMs));
    }
    return Math.max(0, passedMs - slowestMs);
  }
}
