/** Prints findings as they are confirmed, a progress line, and the summary. */
import { countText } from '../../monitoring/status/format.js';
import type { Finding } from './recheck.js';

const TERMINAL_PERIOD_MS = 500;
/** Longer than on a terminal, because progress lines accumulate in a log file. */
const LOG_PERIOD_MS = 5000;
const ERASE_LINE = '\r\x1b[K';

/** The subset of `process.stdout` and `process.stderr` that the report uses. */
export interface Output {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

export class Report {
  /** Keys that the scan of each side has returned. */
  sourceKeys = 0;
  clusterKeys = 0;
  rechecking = 0;
  equalOnRecheck = 0;
  step = 'starting';
  readonly #counts = { different: 0, unverified: 0 };
  readonly #output: Output;
  readonly #progress: Output;
  readonly #timer: NodeJS.Timeout;
  #isStopped = false;

  constructor(output: Output, progress: Output) {
    this.#output = output;
    this.#progress = progress;
    this.#timer = setInterval(() => this.#showProgress(), progress.isTTY ? TERMINAL_PERIOD_MS : LOG_PERIOD_MS);
    this.#showProgress();
  }

  get isClean(): boolean {
    return this.#counts.different + this.#counts.unverified === 0;
  }

  add(name: string, { verdict, reason }: Finding): void {
    if (this.#isStopped) return;
    this.#counts[verdict]++;
    this.#eraseProgress();
    this.#output.write(`${verdict}: ${name}: ${reason}\n`);
  }

  /** Names something that the operator has chosen to leave behind. */
  skip(name: string): void {
    if (this.#isStopped) return;
    this.#eraseProgress();
    this.#output.write(`skipped: ${name}\n`);
  }

  /** Prints the summary. Nothing is printed afterwards. */
  finish(isComplete: boolean): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
    this.#eraseProgress();
    const { different, unverified } = this.#counts;
    const found = `${countText(different)} different, ${countText(unverified)} unverified`;
    const lines = [
      `keys compared: ${countText(this.sourceKeys)}`,
      ...(this.equalOnRecheck > 0 ? [`equal when checked again: ${countText(this.equalOnRecheck)}`] : []),
      isComplete ? `result: ${this.isClean ? 'no differences' : found}` : `result: incomplete (so far ${found})`,
    ];
    this.#output.write(`${lines.join('\n')}\n`);
  }

  #showProgress(): void {
    const { different, unverified } = this.#counts;
    const keys = `${countText(this.sourceKeys)} source keys, ${countText(this.clusterKeys)} cluster keys`;
    const text = `${this.step}: ${keys}, ${countText(different + unverified)} listed, ${countText(this.rechecking)} to check again`;
    // A line that wraps could not be erased.
    const width = (this.#progress.columns || Number.POSITIVE_INFINITY) - 1;
    this.#progress.write(this.#progress.isTTY ? ERASE_LINE + text.slice(0, width) : `${text}\n`);
  }

  #eraseProgress(): void {
    if (this.#progress.isTTY) this.#progress.write(ERASE_LINE);
  }
}
