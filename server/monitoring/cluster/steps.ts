/** The last hour of one node, a step for each ten seconds. Pure. */
import { Distribution } from './durations.js';
import { HISTORY_MS, STEP_BYTES_MAX } from './limits.js';

/** What one command did in a step. */
export interface CommandStep {
  readonly name: string;
  readonly calls: number;
  /** A packed `Distribution`. */
  readonly durations: string;
  /** Whether it takes as long as it waits for something. Then it does not count in the durations of all commands. */
  readonly waits: boolean;
}

/** What was in use at the end of a step. */
export interface Usage {
  readonly residentBytes: number;
  /** Keys and values in memory, and those that the node holds in all. */
  readonly cachedBytes: number;
  readonly dataBytes: number;
  /** Null: the system can't tell. */
  readonly diskUsedBytes: number | null;
}

export interface Step {
  readonly endMs: number;
  readonly usage: Usage;
  readonly all: Load;
  readonly commands: ReadonlyMap<string, Load>;
}

export interface Load {
  readonly calls: number;
  readonly durations: string;
}

export class Steps {
  #steps: Step[] = [];

  /** Oldest first. */
  get all(): readonly Step[] {
    return this.#steps;
  }

  add(endMs: number, usage: Usage, commands: readonly CommandStep[]): void {
    const together = new Distribution();
    const loads = new Map<string, Load>();
    let allCalls = 0;
    let bytes = 0;
    for (const { name, calls, durations, waits } of commands.toSorted((a, b) => b.calls - a.calls)) {
      allCalls += calls;
      if (!waits) together.addPacked(durations);
      bytes += durations.length;
      loads.set(name, { calls, durations: bytes <= STEP_BYTES_MAX ? durations : '' });
    }
    // Later ones are there if the clock was set back.
    this.#steps = this.#steps.filter((step) => step.endMs > endMs - HISTORY_MS && step.endMs < endMs);
    this.#steps.push({ endMs, usage, all: { calls: allCalls, durations: together.packed() }, commands: loads });
  }

  /** The calls of each command in all steps. */
  calls(): [name: string, calls: number][] {
    const sums = new Map<string, number>();
    for (const { commands } of this.#steps) {
      for (const [name, { calls }] of commands) sums.set(name, (sums.get(name) ?? 0) + calls);
    }
    return [...sums];
  }
}
