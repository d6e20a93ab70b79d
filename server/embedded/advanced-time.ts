/** How far a test has advanced a cluster's time. A data directory keeps the sum, so that no expired key returns. */
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { StartPlan } from './start-plan.js';

const FILE = 'advanced-ms';
/** The index of expiry times ends in 2106. */
const YEARS_MAX = 50;
const TOTAL_MS_MAX = YEARS_MAX * 366 * 86_400_000;

export class AdvancedTime {
  totalMs = 0;
  readonly #path: string;

  constructor(private readonly plan: Pick<StartPlan, 'root' | 'keepsData' | 'hasData'>) {
    this.#path = join(plan.root, FILE);
    if (!existsSync(this.#path)) return;
    if (!plan.hasData) {
      rmSync(this.#path);
      return;
    }
    const text = readFileSync(this.#path, 'latin1');
    this.totalMs = Number(text);
    if (!/^\d+\n?$/.test(text) || this.totalMs > TOTAL_MS_MAX) throw new Error(`${this.#path} is damaged`);
  }

  /**
   * The advance takes effect after `prepare`, at the instant when the file at `pendingPath` disappears. Rejects without
   * changing the time if `ms` is invalid, or the sum cannot be stored.
   */
  async add(ms: unknown, prepare: (totalMs: number, pendingPath: string) => Promise<void>): Promise<void> {
    if (typeof ms !== 'number') throw new TypeError('advanceTime() takes milliseconds, as in advanceTime(60_000)');
    if (!Number.isInteger(ms) || ms < 0) throw new RangeError(`advanceTime() needs a whole number from 0, not ${ms}`);
    const totalMs = this.totalMs + ms;
    if (totalMs > TOTAL_MS_MAX) throw new RangeError(`advanceTime() can add at most ${YEARS_MAX} years in all`);
    const pendingPath = `${this.#path}.new`;
    // Nodes with memory storage create their directories only for a dump.
    if (!this.plan.keepsData) mkdirSync(this.plan.root, { recursive: true });
    writeFileSync(pendingPath, `${totalMs}\n`, { flush: this.plan.keepsData });
    await prepare(totalMs, pendingPath);
    renameSync(pendingPath, this.#path);
    this.totalMs = totalMs;
  }
}
