/**
 * HOT PATH (`record`). A sliding window of duration histograms.
 *
 *     window = [ slice | slice | slice ] + the open slice, which `record` writes to; `rotate` closes it
 *
 * Percentiles are those of the closed slices, whose sum is kept.
 */
import type { Histogram } from 'hdr-histogram-js';
import { createHistogram, type HistogramLayout, valueAtRank } from '../ports/histogram.js';
import type { LatencyRecorder } from '../ports/latency.js';

const US_MIN = 8;
const US_MAX = 2 ** 31 - 1;
/** The range exceeds `US_MAX` because the library cannot subtract samples in its last bucket. */
const LAYOUT: HistogramLayout = { valueMax: US_MAX + 1, bucketsPerDoubling: 8 };

export class SlidingHistogram implements LatencyRecorder {
  /** The number of samples in the most recently closed slice. */
  closedCount = 0;
  readonly #slices: readonly Histogram[];
  readonly #sum = createHistogram(LAYOUT, 32);
  #open: Histogram;
  #openAt = 0;

  /** `slices` is the number of closed slices in the window. */
  constructor(slices: number) {
    this.#slices = Array.from({ length: slices + 1 }, () => createHistogram(LAYOUT, 32));
    this.#open = this.#slices[0];
  }

  /** The number of samples in all closed slices. */
  get count(): number {
    return this.#sum.totalCount;
  }

  record(us: number): void {
    this.#open.recordValue(us >= US_MIN ? (us < US_MAX ? Math.trunc(us) : US_MAX) : US_MIN);
  }

  /** Adds a slice that another window's `rotate` returned. */
  addSlice(slice: Histogram): void {
    if (slice.totalCount > 0) this.#open.add(slice);
  }

  /** Closes the open slice, drops the oldest one, and returns the one just closed. */
  rotate(): Histogram {
    const closed = this.#open;
    this.closedCount = closed.totalCount;
    this.#openAt = (this.#openAt + 1) % this.#slices.length;
    this.#open = this.#slices[this.#openAt];
    // Empty slices are skipped, because an idle node rotates several of them each second.
    if (closed.totalCount > 0) this.#sum.add(closed);
    if (this.#open.totalCount > 0) {
      this.#sum.subtract(this.#open);
      this.#open.reset();
    }
    return closed;
  }

  clear(): void {
    for (const slice of this.#slices) slice.reset();
    this.#sum.reset();
  }

  /**
   * Returns the quantile `share` in µs, overestimated by at most one eighth. Returns undefined with fewer than
   * `countMin` samples.
   */
  quantileUs(share: number, countMin: number): number | undefined {
    const { count } = this;
    if (count < Math.max(1, countMin)) return undefined;
    return valueAtRank(this.#sum, count - Math.floor(count * (1 - share)));
  }
}
