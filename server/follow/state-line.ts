/** Tells people how far `cartwheel follow` is. */
import { bytesText, countText, durationText } from '../status/amounts.js';
import type { Paper } from '../status/painter.js';
import type { Copying } from './copying.js';
import type { SourceFollower } from './source-follower.js';

const PERIOD_MS = 1000;
/** Where the output is no terminal, each line stays. */
const LINE_PERIOD_MS = 10_000;

export class StateLine {
  readonly #paper: Paper;
  readonly #copying: Copying;
  readonly #timer: NodeJS.Timeout;
  #states = '';
  #shownMs = 0;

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
    // Its links are closed on purpose then.
    if (this.#copying.isStopped) return;
    const { followers, target, movingSlots } = this.#copying;
    const states = [...followers.map(({ state }) => state), movingSlots > 0].join();
    const nowMs = performance.now();
    const isTerminal = this.#paper.isTTY === true;
    if (!isTerminal && states === this.#states && nowMs - this.#shownMs < LINE_PERIOD_MS) return;
    this.#states = states;
    this.#shownMs = nowMs;
    const text = stateText(followers, target.total('written'), movingSlots);
    this.#paper.write(isTerminal ? `\r${text}\x1b[K` : `${text}\n`);
  }
}

/** The worst of all links. */
function stateText(followers: readonly SourceFollower[], keys: number, movingSlots: number): string {
  const lost = followers.find(({ state }) => state === 'connecting');
  if (lost !== undefined) return `no link to ${lost.address.host}:${lost.address.port}: ${lost.fault || 'connecting'}`;
  if (followers.some(({ state }) => state === 'copying')) return `copying: ${countText(keys)} keys`;
  if (movingSlots > 0) return `slots move at the source: ${countText(movingSlots)}. Wait until they have arrived`;
  const bytes = followers.reduce((sum, { lag }) => sum + lag.bytes, 0);
  const seconds = Math.max(...followers.map(({ lag }) => lag.seconds));
  const behind = bytes === 0 ? 'nothing behind' : `${bytesText(bytes)} and ${durationText(seconds)} behind`;
  return `following: ${behind}. Ctrl-C ends it, and clients write here`;
}
