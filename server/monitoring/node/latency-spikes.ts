import type { Clock } from '../../../cluster/ports/clock.js';
import { SPIKES_MAX } from './limits.js';

const MS_PER_S = 1000;

/** The highest latency of an event within one second. */
export interface Spike {
  /** Unix time in seconds. */
  readonly atS: number;
  readonly ms: number;
}

/** The spikes of one event since startup or the last reset. */
export interface SpikeSeries {
  readonly event: string;
  /** Oldest first, at most one for each second. */
  readonly spikes: readonly Spike[];
  /** The all-time maximum, even if that spike has been dropped from `spikes`. */
  readonly maxMs: number;
}

interface MutableSeries extends SpikeSeries {
  spikes: Spike[];
  maxMs: number;
}

/**
 * The latency monitor behind `LATENCY LATEST`, `HISTORY`, `GRAPH` and `DOCTOR`: events that took at least
 * `latency-monitor-threshold`.
 */
export class LatencySpikes {
  readonly #series = new Map<string, MutableSeries>();

  /** @param thresholdMs 0 turns the monitor off. */
  constructor(
    private readonly clock: Clock,
    private readonly thresholdMs: () => number,
  ) {}

  get isEnabled(): boolean {
    return this.thresholdMs() > 0;
  }

  /** Records the event if its duration reaches the threshold. Keeps only the highest latency per second. */
  record(event: string, us: number): void {
    const threshold = this.thresholdMs();
    const ms = Math.trunc(us / MS_PER_S);
    if (threshold === 0 || ms < threshold) return;
    let series = this.#series.get(event);
    if (series === undefined) {
      series = { event, spikes: [], maxMs: 0 };
      this.#series.set(event, series);
    }
    series.maxMs = Math.max(series.maxMs, ms);
    const atS = Math.trunc(this.clock.nowMs() / MS_PER_S);
    const { spikes } = series;
    const last = spikes.at(-1);
    if (last?.atS === atS) {
      if (ms > last.ms) spikes[spikes.length - 1] = { atS, ms };
      return;
    }
    spikes.push({ atS, ms });
    if (spikes.length > SPIKES_MAX) spikes.shift();
  }

  series(event: string): SpikeSeries | undefined {
    return this.#series.get(event);
  }

  all(): readonly SpikeSeries[] {
    return [...this.#series.values()];
  }

  /** Clears the spikes of an event. Returns whether it had any. */
  reset(event: string): boolean {
    return this.#series.delete(event);
  }
}
