import type { Store } from '../../ports/store.js';
import type { Partition } from '../../ring/slots.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import { forgottenGrainMs } from './limits.js';
import { PartitionTimes } from './partition-times.js';

/**
 * When this node last forgot deletions, by partition. That is stored before it forgets them: a node that was away learns from it whether it
 * may have missed any.
 */
export class Forgotten {
  readonly #times: PartitionTimes;
  readonly #clock: Pick<HybridClock, 'nowMs'>;
  readonly #grainMs: number;

  constructor(store: Store, clock: Pick<HybridClock, 'nowMs'>, graceMs: number) {
    this.#times = new PartitionTimes(store, 'forgot');
    this.#clock = clock;
    this.#grainMs = forgottenGrainMs(graceMs);
  }

  /** Rejects with `StoreError`. */
  load(partitionCount: number): Promise<void> {
    return this.#times.load(partitionCount);
  }

  /** In ms, by the time of counters; at most a grain behind. 0: never. */
  lastMs(partition: Partition): number {
    return this.#times.of(partition);
  }

  /** This node is about to forget deletions, or to take over a copy that may lack some. Rejects with `StoreError`. */
  async note(partition: Partition): Promise<void> {
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.lastMs(partition) >= this.#grainMs) await this.#times.note([partition], nowMs, false);
  }
}
