/** The status line of `cartwheel follow --to`. */

import type { Terminal } from '../migration/import-export/progress-line.js';
import type { CopyRun } from '../migration/to-redis/copy-run.js';
import { CONFIRMED_MS_MAX } from '../migration/to-redis/limits.js';
import { countText, durationText } from '../monitoring/status/format.js';

const PERIOD_MS = 500;
/** If the output is not a terminal, an unchanged state is repeated at this interval. */
const LINE_PERIOD_MS = 10_000;
const MS_PER_SECOND = 1000;

export class StateLine {
  readonly #terminal: Terminal;
  readonly #replication: CopyRun;
  readonly #timer: NodeJS.Timeout;
  #shownKind = '';
  #shownMs = performance.now();

  constructor(terminal: Terminal, replication: CopyRun) {
    this.#terminal = terminal;
    this.#replication = replication;
    this.#timer = setInterval(() => this.#show(), PERIOD_MS);
  }

  end(): void {
    clearInterval(this.#timer);
    if (this.#terminal.isTTY === true) this.#terminal.write('\r\x1b[K');
  }

  #show(): void {
    const nowMs = performance.now();
    const text = stateText(this.#replication, nowMs);
    if (this.#terminal.isTTY === true) {
      this.#terminal.write(`\r${text}\x1b[K`);
      return;
    }
    // Strip the numbers, so that changing counts do not count as a new state.
    const kind = text.replaceAll(/\d[\d.,]*( ?(ms|s|min|h|k|M)\b)?/g, '');
    if (kind === this.#shownKind && nowMs - this.#shownMs < LINE_PERIOD_MS) return;
    this.#shownKind = kind;
    this.#shownMs = nowMs;
    this.#terminal.write(`${text}\n`);
  }
}

/**
 * Describes the state at `nowMs` (`performance.now()`). Reports `nothing behind` only if both sides recently confirmed
 * it and no key differs.
 */
export function stateText(replication: CopyRun, nowMs: number): string {
  const { state, isStopped } = replication;
  const differing = state.differenceCount === 0 ? '' : `; keys that differ: ${countText(state.differenceCount)}`;
  const text = progressText(replication, nowMs) + differing;
  if (isStopped) return `finishing, Ctrl-C again aborts; ${text}`;
  return text.startsWith('following') ? `${text}. Ctrl-C copies the rest and ends` : text;
}

function progressText({ lastError, session, outage, state }: CopyRun, nowMs: number): string {
  if (session === undefined) return lastError === '' ? 'connecting' : `no connection, trying again: ${lastError}`;
  if (outage !== undefined) return `waiting: ${outage}`;
  if (!state.isComplete) return `copying: ${countText(state.scanned)} keys, of about ${countText(state.total)}`;
  const { lag, confirmedMs, waitsFor } = session;
  const unconfirmed = durationText((nowMs - confirmedMs) / MS_PER_SECOND);
  const isRecent = nowMs - confirmedMs <= CONFIRMED_MS_MAX;
  if (lag.keys > 0) {
    return `following: ${countText(lag.keys)} keys and ${isRecent ? durationText(lag.ms / MS_PER_SECOND) : unconfirmed} behind`;
  }
  if (!isRecent) return `waiting: no confirmation from ${waitsFor} for ${unconfirmed}`;
  return state.differenceCount === 0 ? 'following: nothing behind' : 'following: the other keys are copied';
}
