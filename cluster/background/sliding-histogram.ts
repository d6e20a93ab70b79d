/**
 * HOT PATH: `record` is a few instructions. A histogram of durations over a sliding window, eight buckets to each power of
 * two µs.
 *
 *     window = [ slice | slice | slice ] + the open slice, which `record` writes to; `rotate` closes it
 *
 * Percentiles are those of the closed slices, whose sum is kept.
 */
import type { LatencyRecorder } from '../ports/latency.js';

const SUB_BUCKET_BITS = 3;
const SUB_BUCKETS = 2 ** SUB_BUCKET_BITS;
const BUCKETS = 32 * SUB_BUCKETS;
const US_MAX = 2 ** 31 - 1;

export class SlidingHistogram implements LatencyRecorder {
  /** The number of samples in all closed slices. */
  count = 0;
  /** The number of samples in the most recently closed slice. */
  closedCount = 0;
  readonly #slices: readonly Uint32Array[];
  /** The number of samples in each slice. */
  readonly #counts: number[];
  readonly #sum = new Uint32Array(BUCKETS);
  #open: Uint32Array;
  #openAt = 0;

  /** `slices`: how many closed slices the window has. */
  constructor(slices: number) {
    this.#open = new Uint32Array(BUCKETS);
    this.#slices = [this.#open, ...Array.from({ length: slices }, () => new Uint32Array(BUCKETS))];
    this.#counts = new Array<number>(slices + 1).fill(0);
  }

  record(us: number): void {
    const bucket = bucketOf(us);
    this.#open[bucket] = (this.#open[bucket] ?? 0) + 1;
    this.#counts[this.#openAt] = (this.#counts[this.#openAt] ?? 0) + 1;
  }

  /** Adds a slice that another histogram's `rotate` returned, with `count` durations. */
  addSlice(slice: Uint32Array, count: number): void {
    if (count === 0) return;
    this.#counts[this.#openAt] = (this.#counts[this.#openAt] ?? 0) + count;
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      this.#open[bucket] = (this.#open[bucket] ?? 0) + (slice[bucket] ?? 0);
    }
  }

  /** Closes the open slice, drops the oldest one, and returns the one just closed. */
  rotate(): Uint32Array {
    const closed = this.#open;
    this.closedCount = this.#counts[this.#openAt] ?? 0;
    this.#openAt = (this.#openAt + 1) % this.#slices.length;
    this.#open = this.#slices[this.#openAt] ?? closed;
    const droppedCount = this.#counts[this.#openAt] ?? 0;
    // On an idle node most slices are empty, and several are rotated each second.
    if (this.closedCount === 0 && droppedCount === 0) return closed;
    this.count += this.closedCount - droppedCount;
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      const added = closed[bucket] ?? 0;
      const dropped = this.#open[bucket] ?? 0;
      this.#sum[bucket] = (this.#sum[bucket] ?? 0) + added - dropped;
    }
    this.#open.fill(0);
    this.#counts[this.#openAt] = 0;
    return closed;
  }

  clear(): void {
    for (const slice of this.#slices) slice.fill(0);
    this.#counts.fill(0);
    this.#sum.fill(0);
    this.count = 0;
  }

  /**
   * Returns the quantile `share` in µs, overestimated by at most one eighth. Returns undefined with fewer than
   * `countMin` samples.
   */
  quantileUs(share: number, countMin: number): number | undefined {
    if (this.count < Math.max(1, countMin)) return undefined;
    let above = Math.floor(this.count * (1 - share));
    for (let bucket = BUCKETS - 1; bucket > 0; bucket--) {
      above -= this.#sum[bucket] ?? 0;
      if (above < 0) return bucketEndUs(bucket);
    }
    return 0;
  }
}

function bucketOf(us: number): number {
  const clampedUs = us >= SUB_BUCKETS ? (us < US_MAX ? Math.trunc(us) : US_MAX) : SUB_BUCKETS;
  const power = 31 - Math.clz32(clampedUs);
  return power * SUB_BUCKETS + ((clampedUs >>> (power - SUB_BUCKET_BITS)) & (SUB_BUCKETS - 1));
}

function bucketEndUs(bucket: number): number {
  const power = Math.floor(bucket / SUB_BUCKETS);
  return 2 ** power + ((bucket % SUB_BUCKETS) + 1) * 2 ** (power - SUB_BUCKET_BITS) - 1;
}
