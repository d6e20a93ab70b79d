import type { Paper } from '../../cli/painter.js';
import { durationText, progressBar } from '../../monitoring/status/amounts.js';

const BAR_CHARS = 30;
const PERIOD_MS = 200;
/** Where the output is no terminal, each line stays. */
const LINE_PERIOD_MS = 10_000;
const PERCENT = 100;
const MS_A_SECOND = 1000;

/** One line that tells how far a program is. */
export class ProgressLine {
  readonly #paper: Paper;
  readonly #startMs = performance.now();
  #shownMs = this.#startMs;

  constructor(paper: Paper) {
    this.#paper = paper;
  }

  /** `done`: from 0 to 1. Writes only now and then. */
  show(done: number, what: string): void {
    const nowMs = performance.now();
    const isTerminal = this.#paper.isTTY === true;
    if (nowMs - this.#shownMs < (isTerminal ? PERIOD_MS : LINE_PERIOD_MS)) return;
    this.#shownMs = nowMs;
    const leftS = done > 0 ? ((nowMs - this.#startMs) * (1 / done - 1)) / MS_A_SECOND : undefined;
    const left = leftS === undefined ? '' : `, ${durationText(leftS)} left`;
    const text = `${progressBar(done, BAR_CHARS)} ${Math.floor(done * PERCENT)} %  ${what}${left}`;
    this.#paper.write(isTerminal ? `\r${text}\x1b[K` : `${text}\n`);
  }

  /** Takes the line away. */
  end(): void {
    if (this.#paper.isTTY === true) this.#paper.write('\r\x1b[K');
  }
}
