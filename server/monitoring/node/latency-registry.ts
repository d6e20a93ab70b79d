import type { Histogram } from 'hdr-histogram-js';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Latencies } from '../../../cluster/ports/latency.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import { buildHistogram, type LatencySummaries, Recording } from './latency-recording.js';
import { INTERVAL_MS, RECORDINGS_MAX } from './limits.js';

/** The lifetime and last-minute summaries of one named recording. */
export interface LatencyEntry extends LatencySummaries {
  readonly name: string;
}

/** A command's recording is named by this prefix and the command's full name. */
export const COMMAND_PREFIX = 'command ';

const OVERFLOW_NAME = 'everything else';
/** Timers are independent of the wall clock, and may fire slightly early relative to it. */
const TIMER_SLACK_MS = 100;

/** All latency recordings of this process, by name. */
export class LatencyRegistry implements Latencies {
  readonly #recordings = new Map<string, Recording>();
  readonly #scratch: Histogram = buildHistogram(64);
  readonly #timers: Timers;
  #rotation: Timer;

  constructor(timers: Timers) {
    this.#timers = timers;
    this.#rotation = timers.every(INTERVAL_MS, () => this.#rotate());
  }

  /** Returns the recording with this name, creating it on first use. */
  recorder(name: string): Recording {
    const existing = this.#recordings.get(name);
    if (existing !== undefined) return existing;
    if (this.#recordings.size >= RECORDINGS_MAX && name !== OVERFLOW_NAME) return this.recorder(OVERFLOW_NAME);
    const recording = new Recording();
    this.#recordings.set(name, recording);
    return recording;
  }

  find(name: string): Recording | undefined {
    return this.#recordings.get(name);
  }

  /** Returns summaries of the non-empty recordings whose names start with `prefix`, sorted by name. */
  entries(prefix: string, percentiles: readonly number[]): LatencyEntry[] {
    const entries: LatencyEntry[] = [];
    for (const [name, recording] of this.#recordings) {
      if (!name.startsWith(prefix)) continue;
      const { lifetime, lastMinute } = recording.summaries(percentiles, this.#scratch);
      if (lifetime.count > 0) entries.push({ name, lifetime, lastMinute });
    }
    return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /**
   * Aligns intervals to multiples of their length on `clock`, so that all nodes rotate together. Calls `onIntervalEnd`
   * with the boundary time just before each rotation.
   */
  alignRotation(clock: Clock, onIntervalEnd: (endMs: number) => void): void {
    const lastBoundaryMs = (): number => Math.floor((clock.nowMs() + TIMER_SLACK_MS) / INTERVAL_MS) * INTERVAL_MS;
    const scheduleNext = (): void => {
      const endMs = lastBoundaryMs() + INTERVAL_MS;
      this.#rotation = this.#timers.after(Math.ceil(endMs - clock.nowMs()), () => {
        // If the clock was set back in the meantime, the last boundary is earlier than the scheduled one.
        onIntervalEnd(Math.min(endMs, lastBoundaryMs()));
        this.#rotate();
        scheduleNext();
      });
    };
    this.#rotation.stop();
    scheduleNext();
  }

  /** Clears all recordings (`CONFIG RESETSTAT`). */
  reset(): void {
    for (const recording of this.#recordings.values()) recording.reset();
  }

  /** Stops the timer. The recordings stay readable. */
  close(): void {
    this.#rotation.stop();
  }

  #rotate(): void {
    for (const recording of this.#recordings.values()) recording.rotate();
  }
}
