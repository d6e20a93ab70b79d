import { durationText, progressBar } from '../../monitoring/status/format.js';

const BAR_CHARS = 30;
const PERIOD_MS = 200;
/** Update less often when the output is not a terminal, because each update adds a line. */
const LINE_PERIOD_MS = 10_000;
const PERCENT = 100;
const MS_PER_SECOND = 1000;

/** A single-line progress bar. */
export class ProgressLine {
  readonly #output: Terminal;
  readonly #startMs = performance.now();
  #shownMs = this.#startMs;

  constructor(output: Terminal) {
    this.#output = output;
  }

  /** Updates the line, at a limited rate. `done` is a fraction from 0 to 1. */
  show(done: number, what: string): void {
    const nowMs = performance.now();
    const isTerminal = this.#output.isTTY === true;
    if (nowMs - this.#shownMs < (isTerminal ? PERIOD_MS : LINE_PERIOD_MS)) return;
    this.#shownMs = nowMs;
    const leftS = done > 0 ? ((nowMs - this.#startMs) * (1 / done - 1)) / MS_PER_SECOND : undefined;
    const left = leftS === undefined ? '' : `, ${durationText(leftS)} left`;
    const text = `${progressBar(done, BAR_CHARS)} ${Math.floor(done * PERCENT)} %  ${what}${left}`;
    this.#output.write(isTerminal ? `\r${text}\x1b[K` : `${text}\n`);
  }

  /** Erases the line. */
  end(): void {
    if (this.#output.isTTY === true) this.#output.write('\r\x1b[K');
  }
}

/** The terminal to write to: the parts of `process.stdout` that are needed. */
export interface Terminal {
  readonly isTTY?: boolean | undefined;
  /** Columns and rows of the terminal; 0 if unknown. */
  readonly columns?: number | undefined;
  readonly rows?: number | undefined;
  write(text: string): boolean;
}
