/** Aggregates the results of many simulation runs into a progress bar and a final summary. */
import { replayCommand } from '../../../test/simulation/random/replay.js';
import type { SimulationOptions, SimulationResult } from '../../../test/simulation/random/simulation.js';

const BAR_CELLS = 30;
const SEEDS_NAMED_MAX = 10;
/** From this many seeds on, every path must have run. */
const COVERING_SEEDS_MIN = 2_000;
const MS_PER_SECOND = 1_000;

export class Tally {
  readonly #count: number;
  readonly #options: Omit<SimulationOptions, 'seed'>;
  readonly #startedMs = performance.now();
  /** Failing seeds by kind of violation, which is the message text before the first colon. */
  readonly #seedsByKind = new Map<string, number[]>();
  readonly #paths = new Map<string, number>();
  #done = 0;
  #violated = 0;
  #events = 0;
  #simulatedMs = 0;

  constructor(count: number, options: Omit<SimulationOptions, 'seed'>) {
    this.#count = count;
    this.#options = options;
  }

  get hasPassed(): boolean {
    return this.#violated === 0 && this.#missedPaths.length === 0;
  }

  get #missedPaths(): string[] {
    return this.#done < COVERING_SEEDS_MIN
      ? []
      : [...this.#paths].flatMap(([name, count]) => (count === 0 ? name : []));
  }

  add({ seed, violations, events, simulatedMs, paths = {} }: SimulationResult): void {
    this.#done++;
    this.#events += events;
    this.#simulatedMs += simulatedMs;
    for (const [name, count] of Object.entries(paths)) this.#paths.set(name, (this.#paths.get(name) ?? 0) + count);
    if (violations.length > 0) this.#violated++;
    for (const kind of new Set(violations.map((violation) => violation.split(':')[0] ?? ''))) {
      this.#seedsByKind.set(kind, [...(this.#seedsByKind.get(kind) ?? []), seed]);
    }
  }

  /** Returns the progress line, padded so that it overwrites the previous one. */
  bar(): string {
    const share = this.#done / this.#count;
    const full = Math.round(share * BAR_CELLS);
    const leftSeconds = Math.round(((performance.now() - this.#startedMs) / MS_PER_SECOND) * (1 / share - 1));
    const counts = `${this.#done} of ${this.#count} seeds, ${this.#violated} with violations, ${leftSeconds} s left`;
    return `[${'='.repeat(full)}${' '.repeat(BAR_CELLS - full)}] ${counts}   `;
  }

  summary(): string[] {
    const seconds = (performance.now() - this.#startedMs) / MS_PER_SECOND;
    const hours = this.#simulatedMs / MS_PER_SECOND / 3600;
    const lines = [
      `${this.#done} seeds in ${Math.round(seconds)} s: ${hours.toFixed(1)} simulated hours, ${this.#events} events`,
      ...Array.from(this.#paths, ([name, count]) => `${String(count).padStart(12)} ${name}`),
    ];
    if (this.#missedPaths.length > 0) lines.push(`paths that never ran: ${this.#missedPaths.join(', ')}`);
    if (this.#violated === 0) return [...lines, 'no violation'];
    lines.push(`${this.#violated} seeds with violations`);
    for (const [kind, seeds] of this.#seedsByKind) {
      const [first = 0] = seeds.sort((a, b) => a - b);
      const more = seeds.length > SEEDS_NAMED_MAX ? ' …' : '';
      lines.push(`  ${kind}: ${seeds.length} (${seeds.slice(0, SEEDS_NAMED_MAX).join(', ')}${more})`);
      lines.push(`    replay: ${replayCommand({ ...this.#options, seed: first })}`);
    }
    return lines;
  }
}
