/** The status line of `cartwheel follow --to`. */

import type { Copying } from '../migration/to-redis/copying.js';
import { CONFIRMED_MS_MAX } from '../migration/to-redis/limits.js';
import { countText, durationText } from '../monitoring/status/amounts.js';
import type { Paper } from './painter.js';

const PERIOD_MS = 500;
/** If the output is no terminal, an unchanged state is repeated at this interval. */
const LINE_PERIOD_MS = 10_000;
const MS_PER_SECOND = 1000;

export class StateLine {
  readonly #paper: Paper;
  readonly #copying: Copying;
  readonly #timer: NodeJS.Timeout;
  #shownKind = '';
  #shownMs = performance.now();

  constructor(paper: Paper, copying: Copying) {
    this.#paper = paper;
    this.#copying = copying;
    this.#timer = setInterval(() => this.#show(), PERIOD_MS);
  }

  end(): void {
    clearInterval(this.#timer);
    if (this.#paper.isTTY === true) this.#paper.write('\r\x1b[K');
  }

  #show(): void {
    const nowMs = performance.now();
    const text = stateText(this.#copying, nowMs);
    if (this.#paper.isTTY === true) {
      this.#paper.write(`\r${text}\x1b[K`);
      return;
    }
    // The state without its figures.
    const kind = text.replaceAll(/\d[\d.,]*( ?(ms|s|min|h|k|M)\b)?/g, '');
    if (kind === this.#shownKind && nowMs - this.#shownMs < LINE_PERIOD_MS) return;
    this.#shownKind = kind;
    this.#shownMs = nowMs;
    this.#paper.write(`${text}\n`);
  }
}

/** The state at `nowMs` (`performance.now()`). It says `nothing behind` only if both ends have just confirmed that, and no key differs. */
export function stateText(copying: Copying, nowMs: number): string {
  const { book, isStopped } = copying;
  const differing = book.differenceCount === 0 ? '' : `; keys that differ: ${countText(book.differenceCount)}`;
  const text = progressText(copying, nowMs) + differing;
  if (isStopped) return `finishing, Ctrl-C again aborts; ${text}`;
  return text.startsWith('following') ? `${text}. Ctrl-C copies the rest and ends` : text;
}

function progressText({ fault, session, outage, book }: Copying, nowMs: number): string {
  if (session === undefined) return fault === '' ? 'connecting' : `no connection, trying again: ${fault}`;
  if (outage !== undefined) return `waiting: ${outage}`;
  if (!book.isComplete) return `copying: ${countText(book.scanned)} keys, of about ${countText(book.total)}`;
  const { lag, confirmedMs, waitsFor } = session;
  const unconfirmed = durationText((nowMs - confirmedMs) / MS_PER_SECOND);
  const isRecent = nowMs - confirmedMs <= CONFIRMED_MS_MAX;
  if (lag.keys > 0) {
    return `following: ${countText(lag.keys)} keys and ${isRecent ? durationText(lag.ms / MS_PER_SECOND) : unconfirmed} behind`;
  }
  if (!isRecent) return `waiting: no confirmation from ${waitsFor} for ${unconfirmed}`;
  return book.differenceCount === 0 ? 'following: nothing behind' : 'following: the other keys are copied';
}
