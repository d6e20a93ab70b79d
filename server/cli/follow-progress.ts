/** The progress line of `cartwheel follow`. */

import type { Copying } from '../migration/from-redis/copying.js';
import { bytesText, countText, durationText } from '../monitoring/status/amounts.js';
import type { Paper } from './painter.js';

const PERIOD_MS = 250;
/** Without a terminal, a line is printed when the state changes, and otherwise at this interval. */
const LINE_PERIOD_MS = 10_000;
/** A busy source alternates between "behind" and "nothing behind". */
const LINE_PERIOD_MS_MIN = 1000;

export class StateLine {
  readonly #paper: Paper;
  readonly #copying: Copying;
  readonly #timer: NodeJS.Timeout;
  #state = '';
  #shownMs = performance.now();

  constructor(paper: Paper, copying: Copying) {
    this.#paper = paper;
    this.#copying = copying;
    this.#timer = setInterval(() => this.#show(), PERIOD_MS);
  }

  end(): void {
    clearInterval(this.#timer);
    this.clear();
  }

  /** Makes room for another message. */
  clear(): void {
    if (this.#paper.isTTY === true) this.#paper.write('\r\x1b[K');
  }

  #show(): void {
    // Its links are closed on purpose then.
    if (this.#copying.isStopped) return;
    const text = stateText(this.#copying);
    const state = text.replaceAll(/[\d.,]+ ?\w*/g, '');
    const isTerminal = this.#paper.isTTY === true;
    const periodMs = isTerminal || state !== this.#state ? LINE_PERIOD_MS_MIN : LINE_PERIOD_MS;
    if (performance.now() - this.#shownMs < periodMs) return;
    this.#state = state;
    this.#shownMs = performance.now();
    this.#paper.write(isTerminal ? `\r${text}\x1b[K` : `${text}\n`);
  }
}

/** The worst state of all links. */
function stateText({ followers, target, movingSlots, problem, isFinishing }: Copying): string {
  if (target.fault !== undefined) return `no link to the cluster: ${target.fault}`;
  if (followers.length === 0) return "listing the cluster's own keys";
  const lost = followers.find(({ state }) => state === 'connecting');
  if (lost !== undefined) return `${lost.problem}`;
  if (followers.some(({ state }) => state === 'copying')) return `copying: ${countText(target.keysWritten)} keys`;
  if (movingSlots > 0) return `slots move at the source: ${countText(movingSlots)}. Wait until they have arrived`;
  if (problem !== undefined) return `not in sync: ${problem}`;
  const bytes = followers.reduce((sum, { lag }) => sum + lag.bytes, 0);
  const seconds = Math.max(...followers.map(({ lag }) => lag.seconds));
  const behind = bytes === 0 ? 'nothing behind' : `${bytesText(bytes)} and ${durationText(seconds)} behind`;
  if (isFinishing) return `finishing: ${behind}. A second Ctrl-C exits at once, and clients still only read`;
  return `following: ${behind}. Ctrl-C ends it, and clients write here`;
}
