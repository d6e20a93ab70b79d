import type { Store } from '../../ports/store.js';
import type { Partition } from '../../ring/slots.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import { reapTimeResolutionMs } from './limits.js';
import { PartitionTimes } from './partition-times.js';

/**
 * Records when this node last reaped tombstones in each partition. The time is stored before reaping, so that a
 * returning node can find out whether it may have missed deletions.
 */
export class ReapTimes {
  readonly #times: PartitionTimes;
  readonly #clock: Pick<HybridClock, 'nowMs'>;
  readonly #resolutionMs: number;

  constructor(store: Store, clock: Pick<HybridClock, 'nowMs'>, graceMs: number) {
    this.#times = new PartitionTimes(store, 'forgot');
    this.#clock = clock;
    this.#resolutionMs = reapTimeResolutionMs(graceMs);
  }

  /** Rejects with `StoreError`. */
  load(partitionCount: number): Promise<void> {
    return this.#times.load(partitionCount);
  }

  /** The last reap time in hybrid clock ms, or 0 if never. Lags by at most `reapTimeResolutionMs`. */
  lastMs(partition: Partition): number {
    return this.#times.of(partition);
  }

  /**
   * Call before reaping tombstones, or before adopting data from a node that may have reaped some. Rejects with
   * `StoreError`.
   */
  async record(partition: Partition): Promise<void> {
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.lastMs(partition) >= this.#resolutionMs) await this.#times.record([partition], nowMs, false);
  }
}
