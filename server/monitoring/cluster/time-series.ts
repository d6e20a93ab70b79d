/** One node's time series for the last hour, in ten-second steps. Pure. */
import type { ErrorCounts } from '../node/statistics.js';
import { Distribution } from './latency-distribution.js';
import { HISTORY_MS, STEP_BYTES_MAX } from './limits.js';

/** Calls and latencies of one command during a step. */
export interface CommandStep {
  readonly name: string;
  readonly calls: number;
  /** A packed `Distribution`. */
  readonly durations: string;
  /** Whether the command's latency is mostly waiting. If so, it is excluded from the combined latency histogram. */
  readonly waits: boolean;
}

/** Resource usage at the end of a step. */
export interface Usage {
  readonly residentBytes: number;
  /** Bytes of keys and values cached in memory, and stored on this node in total. */
  readonly cachedBytes: number;
  readonly dataBytes: number;
  /** Null if the operating system does not report it. */
  readonly diskUsedBytes: number | null;
}

export interface Step {
  readonly endMs: number;
  readonly usage: Usage;
  readonly all: Load;
  readonly errors: ErrorCounts;
  readonly commands: ReadonlyMap<string, Load>;
}

export interface Load {
  readonly calls: number;
  readonly durations: string;
}

export class TimeSeries {
  #steps: Step[] = [];

  /** Oldest first. */
  get all(): readonly Step[] {
    return this.#steps;
  }

  add(endMs: number, usage: Usage, commands: readonly CommandStep[], errors: ErrorCounts): void {
    const combined = new Distribution();
    const loads = new Map<string, Load>();
    let allCalls = 0;
    let bytes = 0;
    for (const { name, calls, durations, waits } of commands.toSorted((a, b) => b.calls - a.calls)) {
      allCalls += calls;
      if (!waits) combined.addPacked(durations);
      bytes += durations.length;
      loads.set(name, { calls, durations: bytes <= STEP_BYTES_MAX ? durations : '' });
    }
    // Also drops steps in the future, which exist if the clock was set back.
    this.#steps = this.#steps.filter((step) => step.endMs > endMs - HISTORY_MS && step.endMs < endMs);
    this.#steps.push({ endMs, usage, errors, all: { calls: allCalls, durations: combined.packed() }, commands: loads });
  }

  /** Returns the calls per command, summed over all steps. */
  calls(): [name: string, calls: number][] {
    const sums = new Map<string, number>();
    for (const { commands } of this.#steps) {
      for (const [name, { calls }] of commands) sums.set(name, (sums.get(name) ?? 0) + calls);
    }
    return [...sums];
  }
}
