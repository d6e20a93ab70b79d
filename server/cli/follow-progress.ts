/** The progress line of `cartwheel follow`. */

import type { FollowRun } from '../migration/from-redis/follow-run.js';
import type { Terminal } from '../migration/import-export/progress-line.js';
import { bytesText, countText, durationText } from '../monitoring/status/format.js';

const PERIOD_MS = 250;
/** Without a terminal, a line is printed when the state changes, and otherwise at this interval. */
const LINE_PERIOD_MS = 10_000;
/** Minimum interval between lines, because a busy source keeps alternating between "behind" and "nothing behind". */
const LINE_PERIOD_MS_MIN = 1000;

export class StateLine {
  readonly #terminal: Terminal;
  readonly #replication: FollowRun;
  readonly #timer: NodeJS.Timeout;
  #state = '';
  #shownMs = performance.now();

  constructor(terminal: Terminal, replication: FollowRun) {
    this.#terminal = terminal;
    this.#replication = replication;
    this.#timer = setInterval(() => this.#show(), PERIOD_MS);
  }

  end(): void {
    clearInterval(this.#timer);
    this.clear();
  }

  /** Erases the progress line, so that another message can be printed. */
  clear(): void {
    if (this.#terminal.isTTY === true) this.#terminal.write('\r\x1b[K');
  }

  #show(): void {
    // After a stop, the connections are closed deliberately and must not be reported as lost.
    if (this.#replication.isStopped) return;
    const text = stateText(this.#replication);
    const state = text.replaceAll(/[\d.,]+ ?\w*/g, '');
    const isTerminal = this.#terminal.isTTY === true;
    const periodMs = isTerminal || state !== this.#state ? LINE_PERIOD_MS_MIN : LINE_PERIOD_MS;
    if (performance.now() - this.#shownMs < periodMs) return;
    this.#state = state;
    this.#shownMs = performance.now();
    this.#terminal.write(isTerminal ? `\r${text}\x1b[K` : `${text}\n`);
  }
}

/** Describes the worst state among all replication links. */
function stateText({ followers, target, movingSlots, problem, isFinishing }: FollowRun): string {
  if (target.lastError !== undefined) return `no link to the cluster: ${target.lastError}`;
  if (followers.length === 0) return "listing the cluster's own keys";
  const lost = followers.find(({ state }) => state === 'connecting');
  if (lost !== undefined) return `${lost.problem}`;
  if (followers.some(({ state }) => state === 'copying')) return `copying: ${countText(target.keysWritten)} keys`;
  if (movingSlots > 0)
    return `slots migrating at the source: ${countText(movingSlots)}. Wait for the migration to finish`;
  if (problem !== undefined) return `not in sync: ${problem}`;
  const bytes = followers.reduce((sum, { lag }) => sum + lag.bytes, 0);
  const seconds = Math.max(...followers.map(({ lag }) => lag.seconds));
  const behind = bytes === 0 ? 'nothing behind' : `${bytesText(bytes)} and ${durationText(seconds)} behind`;
  if (isFinishing) return `finishing: ${behind}. A second Ctrl-C exits at once and leaves the cluster read-only`;
  return `following: ${behind}. Ctrl-C ends it and makes the cluster writable`;
}
