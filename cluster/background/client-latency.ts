import type { LatencyRecorder } from '../ports/latency.js';
import { BASELINE_TICKS, FEW_SAMPLES_MIN, RECENT_TICKS, SAMPLES_MIN, WINDOWS_PER_MINUTE } from './limits.js';
import { SlidingHistogram } from './sliding-histogram.js';

const P99 = 0.99;
const P90 = 0.9;

/**
 * Latency of client gets and puts in three windows: the last few seconds, the last minute (Dynamo §6.5), and the most
 * recent ticks without background work (the baseline).
 */
export class ClientLatency {
  readonly #recent = new SlidingHistogram(RECENT_TICKS);
  readonly #minute = new SlidingHistogram(WINDOWS_PER_MINUTE);
  readonly #baseline = new SlidingHistogram(BASELINE_TICKS);
  readonly #ignoredFromUs: number;
  #ticks = 0;
  /** Gets and puts in each tick of the recent window. `restartRecent` does not clear them. */
  readonly #operations = new Array<number>(RECENT_TICKS).fill(0);

  /**
   * Samples of `requestTimeoutMs` or more are ignored. They are caused by failed nodes, so throttling would not help.
   */
  constructor(requestTimeoutMs: number) {
    this.#ignoredFromUs = requestTimeoutMs * 1000;
  }

  /** Wraps a recorder, so that each sample reaches both `next` and this object. */
  wrapRecorder(next: LatencyRecorder): LatencyRecorder {
    const recent = this.#recent;
    const ignoredFromUs = this.#ignoredFromUs;
    return {
      record(us) {
        next.record(us);
        if (us < ignoredFromUs) recent.record(us);
      },
    };
  }

  /** Ends a tick. `isBaseline` means that almost no background work ran during it. */
  tick(isBaseline: boolean): void {
    const slice = this.#recent.rotate();
    this.#operations[this.#ticks % RECENT_TICKS] = this.#recent.closedCount;
    this.#minute.addSlice(slice);
    this.#ticks++;
    if (this.#ticks % RECENT_TICKS === 0) this.#minute.rotate();
    if (!isBaseline) return;
    this.#baseline.addSlice(slice);
    this.#baseline.rotate();
  }

  /** Whether the last complete tick had a get or a put. */
  get wasBusy(): boolean {
    return this.#recent.closedCount > 0;
  }

  /** Empties the recent window. */
  restartRecent(): void {
    this.#recent.clear();
  }

  /** The number of gets and puts in the last few seconds. Not affected by `restartRecent`. */
  get recentOperations(): number {
    return this.#operations.reduce((sum, count) => sum + count, 0);
  }

  /** These three percentiles are undefined if there are too few samples. */
  recentP99Us(): number | undefined {
    return tailUs(this.#recent);
  }

  minuteP99Us(): number | undefined {
    return this.#minute.quantileUs(P99, SAMPLES_MIN);
  }

  baselineP99Us(): number | undefined {
    return tailUs(this.#baseline);
  }
}

/** The p99, or the p90 if there are too few samples. */
function tailUs(histogram: SlidingHistogram): number | undefined {
  return histogram.quantileUs(P99, SAMPLES_MIN) ?? histogram.quantileUs(P90, FEW_SAMPLES_MIN);
}
