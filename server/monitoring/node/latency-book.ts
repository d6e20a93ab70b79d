import type { Histogram } from 'hdr-histogram-js';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Latencies } from '../../../cluster/ports/latency.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import { INTERVAL_MS, RECORDINGS_MAX } from './limits.js';
import { buildHistogram, type LatencySummaries, Recording } from './recording.js';

/** One measured thing: its whole life, and the last minute. */
export interface LatencyEntry extends LatencySummaries {
  readonly name: string;
}

/** The prefix of the recordings of commands; the full name of the command follows. */
export const COMMAND_PREFIX = 'command ';

const OVERFLOW_NAME = 'everything else';
/** Timers do not run by the time of day, and may come a little early by it. */
const EARLY_MS = 100;

/** All latencies of this process, by name. A recording is created when it is first asked for. */
export class LatencyBook implements Latencies {
  readonly #recordings = new Map<string, Recording>();
  readonly #scratch: Histogram = buildHistogram(64);
  readonly #timers: Timers;
  #rotation: Timer;

  constructor(timers: Timers) {
    this.#timers = timers;
    this.#rotation = timers.every(INTERVAL_MS, () => this.#rotate());
  }

  /** The recording of a name; the same one each time. */
  recorder(name: string): Recording {
    const known = this.#recordings.get(name);
    if (known !== undefined) return known;
    if (this.#recordings.size >= RECORDINGS_MAX && name !== OVERFLOW_NAME) return this.recorder(OVERFLOW_NAME);
    const recording = new Recording();
    this.#recordings.set(name, recording);
    return recording;
  }

  /** The recording of a name, if there is one. */
  known(name: string): Recording | undefined {
    return this.#recordings.get(name);
  }

  /**
   * Summaries of all recordings whose names begin with `prefix`, in the order of their names; those in which nothing was
   * recorded are left out.
   */
  entries(prefix: string, percentiles: readonly number[]): LatencyEntry[] {
    const entries: LatencyEntry[] = [];
    for (const [name, recording] of this.#recordings) {
      if (!name.startsWith(prefix)) continue;
      const { life, lastMinute } = recording.summaries(percentiles, this.#scratch);
      if (life.count > 0) entries.push({ name, life, lastMinute });
    }
    return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /**
   * From now on intervals end when the time of `clock` is a multiple of their length, and so at all nodes at once. `ending` is called
   * with that time just before.
   */
  rotateOnBorders(clock: Clock, ending: (endMs: number) => void): void {
    const lastBorderMs = (): number => Math.floor((clock.nowMs() + EARLY_MS) / INTERVAL_MS) * INTERVAL_MS;
    const awaitNext = (): void => {
      const endMs = lastBorderMs() + INTERVAL_MS;
      this.#rotation = this.#timers.after(Math.ceil(endMs - clock.nowMs()), () => {
        // An earlier border is the last one if the clock was set back meanwhile.
        ending(Math.min(endMs, lastBorderMs()));
        this.#rotate();
        awaitNext();
      });
    };
    this.#rotation.stop();
    awaitNext();
  }

  /** Forgets all durations (`CONFIG RESETSTAT`). */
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
