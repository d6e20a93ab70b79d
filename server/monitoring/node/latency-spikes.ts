import type { Clock } from '../../../cluster/ports/clock.js';
import { SPIKES_KEPT } from './limits.js';

const MS_PER_S = 1000;

/** The longest time of an event within one second. */
export interface Spike {
  /** In s since 1970. */
  readonly atS: number;
  readonly ms: number;
}

/** The recorded times of one event, since the start or the last reset. */
export interface SpikeSeries {
  readonly event: string;
  /** Oldest first, at most one for each second. */
  readonly spikes: readonly Spike[];
  /** The longest time ever, also if its entry is no longer kept. */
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

  get isWatching(): boolean {
    return this.thresholdMs() > 0;
  }

  /** Records that `event` took `us`, if that is long enough. Within one second only the longest time is kept. */
  note(event: string, us: number): void {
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
    if (spikes.length > SPIKES_KEPT) spikes.shift();
  }

  series(event: string): SpikeSeries | undefined {
    return this.#series.get(event);
  }

  all(): readonly SpikeSeries[] {
    return [...this.#series.values()];
  }

  /** Forgets an event. Returns whether there was anything to forget. */
  forget(event: string): boolean {
    return this.#series.delete(event);
  }
}
