/** Records latencies in per-second HdrHistograms and writes them in HdrHistogram's log format. */
import {
  build,
  decodeFromCompressedBase64,
  encodeIntoCompressedBase64,
  type Histogram,
  HistogramLogWriter,
} from 'hdr-histogram-js';

/** By convention, HdrHistogram logs store nanoseconds and readers display milliseconds. */
const NS_PER_US = 1000;
const NS_PER_MS = 1_000_000;
const NS_MAX = 120_000_000_000;
const MS_PER_SECOND = 1000;

export function emptyHistogram(): Histogram {
  return build({
    lowestDiscernibleValue: NS_PER_US,
    highestTrackableValue: NS_MAX,
    numberOfSignificantValueDigits: 3,
    autoResize: false,
  });
}

/** Records a latency, clamped to the histogram's range (at least 1 µs). */
export function record(histogram: Histogram, us: number): void {
  histogram.recordValue(Math.min(NS_MAX, Math.max(NS_PER_US, Math.round(us * NS_PER_US))));
}

/** One histogram for each second, and one for all. */
export class PerSecondLatencies {
  readonly all = emptyHistogram();
  readonly #seconds: Histogram[] = [];

  /** Records a latency of a request that was due `dueUs` after the beginning. */
  record(dueUs: number, latencyUs: number): void {
    const second = Math.max(0, Math.floor(dueUs / 1_000_000));
    this.#seconds[second] ??= emptyHistogram();
    record(this.#seconds[second], latencyUs);
    record(this.all, latencyUs);
  }

  /** The p99 of each second in which requests were due, in ms. */
  get p99sMs(): number[] {
    return this.#seconds.flatMap((histogram) => (histogram === undefined ? [] : [percentileMs(histogram, 99)]));
  }

  /** The text of a `.hlog` file (format 1.3): a line for each second in which requests were due. */
  log(startMs: number): string {
    const lines: string[] = [];
    // Trim the blank line that the writer adds after some comments, since some readers reject it.
    const writer = new HistogramLogWriter((text) => lines.push(text.trimEnd()));
    writer.outputLogFormatVersion();
    writer.outputComment('[Latencies in ns, counted from when a request was due]');
    writer.outputStartTime(startMs);
    writer.outputLegend();
    for (const [second, histogram] of this.#seconds.entries()) {
      // Interval start times are absolute, because the log declares no base time.
      const start = startMs / MS_PER_SECOND + second;
      if (histogram !== undefined) writer.outputIntervalHistogram(histogram, start, start + 1, NS_PER_MS);
    }
    return `${lines.join('\n')}\n`;
  }
}

/** Serializes a histogram as text. `decode` is the inverse. */
export const encode = encodeIntoCompressedBase64;
export function decode(text: string): Histogram {
  return decodeFromCompressedBase64(text);
}

/** Returns the mean, or 0 for an empty histogram. */
export function averageMs(histogram: Histogram): number {
  return histogram.totalCount === 0 ? 0 : histogram.mean / NS_PER_MS;
}

/** Returns the latency at `percentile` (0 to 100), or 0 for an empty histogram. */
export function percentileMs(histogram: Histogram, percentile: number): number {
  return histogram.totalCount === 0 ? 0 : histogram.getValueAtPercentile(percentile) / NS_PER_MS;
}
