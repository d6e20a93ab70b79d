import type { Clock } from '../../../../../cluster/ports/clock.js';
import type { Log, LogFields } from '../../../../../cluster/ports/log.js';
import type { Random } from '../../../../../cluster/ports/random.js';
import type { Timer, Timers } from '../../../../../cluster/ports/timers.js';

interface ManualTimer {
  dueMs: number;
  readonly periodMs: number;
  readonly callback: () => void;
}

/** Fake timers and a fake clock, advanced manually by the test. */
export class ManualTimers implements Timers, Clock {
  elapsedMs = 0;
  /** Wall-clock time when `elapsedMs` is 0. */
  wallMs = 1_700_000_000_000;
  #skippedMs = 0;
  #timers: ManualTimer[] = [];
  #tickCallbacks: (() => void)[] = [];

  /** Number of pending timers. */
  get waiting(): number {
    return this.#timers.length;
  }

  nowMs(): number {
    return this.wallMs + this.elapsedMs;
  }

  monotonicUs(): number {
    return (this.elapsedMs + this.#skippedMs) * 1000;
  }

  /** Moves both clocks forward by `ms` without running timers or bringing them closer. */
  skip(ms: number): void {
    this.wallMs += ms;
    this.#skippedMs += ms;
  }

  after(delayMs: number, callback: () => void): Timer {
    return this.#start({ dueMs: this.elapsedMs + delayMs, periodMs: 0, callback });
  }

  every(periodMs: number, callback: () => void): Timer {
    return this.#start({ dueMs: this.elapsedMs + periodMs, periodMs, callback });
  }

  endOfTick(callback: () => void): void {
    this.#tickCallbacks.push(callback);
  }

  /** Advances time by `ms` and runs the due timers in order, each in its own tick. */
  async advance(ms: number): Promise<void> {
    const untilMs = this.elapsedMs + ms;
    for (;;) {
      await this.#endTick();
      const next = this.#earliest();
      if (next === undefined || next.dueMs > untilMs) break;
      this.elapsedMs = Math.max(this.elapsedMs, next.dueMs);
      if (next.periodMs > 0) next.dueMs += next.periodMs;
      else this.#timers = this.#timers.filter((timer) => timer !== next);
      next.callback();
    }
    this.elapsedMs = untilMs;
  }

  /** Advances time until `promise` settles. Throws after `limitMs`. */
  async until<T>(promise: Promise<T>, limitMs = 60_000): Promise<T> {
    let settled = false;
    const settle = () => {
      settled = true;
    };
    promise.then(settle, settle);
    const endMs = this.elapsedMs + limitMs;
    for (;;) {
      await this.advance(0);
      if (settled) return promise;
      const next = this.#earliest();
      if (next === undefined || next.dueMs > endMs) throw new Error(`nothing settled the promise within ${limitMs} ms`);
      await this.advance(next.dueMs - this.elapsedMs);
    }
  }

  async #endTick(): Promise<void> {
    do {
      const callbacks = this.#tickCallbacks;
      this.#tickCallbacks = [];
      for (const callback of callbacks) callback();
      await new Promise((resolve) => setImmediate(resolve));
    } while (this.#tickCallbacks.length > 0);
  }

  #earliest(): ManualTimer | undefined {
    let earliest: ManualTimer | undefined;
    for (const timer of this.#timers) if (earliest === undefined || timer.dueMs < earliest.dueMs) earliest = timer;
    return earliest;
  }

  #start(timer: ManualTimer): Timer {
    this.#timers.push(timer);
    return {
      stop: () => {
        this.#timers = this.#timers.filter((other) => other !== timer);
      },
    };
  }
}

/** A logger that records its lines for assertions. */
export class RecordingLog implements Log {
  readonly lines: { level: string; fields: LogFields; message: string }[] = [];

  debug(fields: LogFields, message: string): void {
    this.lines.push({ level: 'debug', fields, message });
  }

  info(fields: LogFields, message: string): void {
    this.lines.push({ level: 'info', fields, message });
  }

  warn(fields: LogFields, message: string): void {
    this.lines.push({ level: 'warn', fields, message });
  }

  error(fields: LogFields, message: string): void {
    this.lines.push({ level: 'error', fields, message });
  }

  errors(): string[] {
    return this.lines.filter((line) => line.level === 'error').map((line) => line.message);
  }
}

/** A deterministic `Random` based on a call counter. */
class CountingRandom implements Random {
  #calls = 0;

  bytes(count: number): Buffer {
    this.#calls++;
    return Buffer.alloc(count, this.#calls);
  }

  below(bound: number): number {
    this.#calls++;
    return this.#calls % bound;
  }
}

/** A deterministic clock, timers, random source and log for unit tests. `recorded` counts latency samples by name. */
export class ManualWorld {
  readonly timers = new ManualTimers();
  readonly clock: Clock = this.timers;
  readonly random = new CountingRandom();
  readonly log = new RecordingLog();
  readonly recorded = new Map<string, number>();
  readonly latencies = {
    recorder: (name: string) => ({
      record: () => {
        this.recorded.set(name, (this.recorded.get(name) ?? 0) + 1);
      },
    }),
  };
}
