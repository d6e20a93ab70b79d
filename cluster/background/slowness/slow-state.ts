/**
 * Decides from a series of windows when a node is slow and when it has recovered, so that leadership does not flap.
 * Pure.
 */
import type { SlowCause } from './delays.js';
import { SLOW } from './limits.js';

export class SlowState {
  /** Undefined unless the node is slow. */
  cause: SlowCause | undefined;
  #recent: readonly boolean[] = [];
  #outlierMs = 0;
  #recoveredMs = Number.NEGATIVE_INFINITY;
  #recoveryMs: number = SLOW.recoveryMsMin;

  /**
   * Records a window that ended at the monotonic time `nowMs`. Returns whether the node has become slow or has
   * recovered.
   */
  record(outlier: SlowCause | undefined, nowMs: number): boolean {
    this.#recent = [...this.#recent, outlier !== undefined].slice(-SLOW.windows);
    const count = this.#recent.filter(Boolean).length;
    // A single outlier, such as a garbage collection, does not postpone the recovery.
    if (outlier !== undefined && count > 1) this.#outlierMs = nowMs;
    if (this.cause !== undefined) return this.#tryRecover(nowMs);
    if (outlier === undefined || count < SLOW.outliersMin) return false;
    const isRelapse = nowMs - this.#recoveredMs < SLOW.relapseMs;
    this.#recoveryMs = isRelapse ? Math.min(2 * this.#recoveryMs, SLOW.recoveryMsMax) : SLOW.recoveryMsMin;
    this.cause = outlier;
    return true;
  }

  #tryRecover(nowMs: number): boolean {
    if (nowMs - this.#outlierMs < this.#recoveryMs) return false;
    this.cause = undefined;
    this.#recoveredMs = nowMs;
    return true;
  }
}
