/** How far a test has advanced a cluster's time. A data directory keeps the sum, so that no expired key returns. */
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const FILE = 'advanced-ms';
/** The index of expiry times ends in 2106. */
const YEARS_MAX = 50;
const TOTAL_MS_MAX = YEARS_MAX * 366 * 86_400_000;

export class AdvancedTime {
  totalMs = 0;
  readonly #path: string | undefined;

  /** `dir` is undefined if the data is in memory. */
  constructor(dir: string | undefined, hasData: boolean) {
    this.#path = dir && join(dir, FILE);
    if (this.#path === undefined || !existsSync(this.#path)) return;
    if (!hasData) {
      rmSync(this.#path);
      return;
    }
    const text = readFileSync(this.#path, 'latin1');
    this.totalMs = Number(text);
    if (!/^\d+\n?$/.test(text) || this.totalMs > TOTAL_MS_MAX) throw new Error(`${this.#path} is damaged`);
  }

  /** Throws without changing anything if `ms` is invalid, or the sum cannot be stored. */
  add(ms: unknown): void {
    if (typeof ms !== 'number') throw new TypeError('advanceTime() takes milliseconds, as in advanceTime(60_000)');
    if (!Number.isInteger(ms) || ms < 0) throw new RangeError(`advanceTime() needs a whole number from 0, not ${ms}`);
    const totalMs = this.totalMs + ms;
    if (totalMs > TOTAL_MS_MAX) throw new RangeError(`advanceTime() can add at most ${YEARS_MAX} years in all`);
    if (this.#path !== undefined) {
      writeFileSync(`${this.#path}.new`, `${totalMs}\n`, { flush: true });
      renameSync(`${this.#path}.new`, this.#path);
    }
    this.totalMs = totalMs;
  }
}
