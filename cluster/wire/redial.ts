import type { Timer } from '../ports/timers.js';
import type { World } from '../ports/world.js';
import { RECONNECT_DELAY_MAX_MS, RECONNECT_DELAY_MIN_MS } from './limits.js';

/** Reconnects a lost link with capped exponential backoff. */
export class Redial {
  readonly #world: Pick<World, 'timers' | 'random'>;
  readonly #dial: () => void;
  #delayMs = RECONNECT_DELAY_MIN_MS;
  #waiting: Timer | undefined;

  constructor(world: Pick<World, 'timers' | 'random'>, dial: () => void) {
    this.#world = world;
    this.#dial = dial;
  }

  /** Schedules the next attempt after a lost link or failed dial. */
  schedule(): void {
    const delayMs = this.#delayMs;
    this.#delayMs = Math.min(delayMs * 2, RECONNECT_DELAY_MAX_MS);
    // Half of the delay is random, so that the peers of a returning node do not all dial at once.
    const jitteredMs = delayMs / 2 + this.#world.random.below(Math.ceil(delayMs / 2) + 1);
    this.#waiting = this.#world.timers.after(jitteredMs, () => this.#fire());
  }

  /** Dials now if an attempt is scheduled. Call when the peer is known to be up. */
  skipDelay(): void {
    if (this.#waiting === undefined) return;
    this.#waiting.stop();
    this.#fire();
  }

  /** Resets the backoff once a link has stayed up long enough. */
  recordUptime(uptimeMs: number): void {
    if (uptimeMs >= RECONNECT_DELAY_MAX_MS) this.#delayMs = RECONNECT_DELAY_MIN_MS;
  }

  stop(): void {
    this.#waiting?.stop();
    this.#waiting = undefined;
  }

  #fire(): void {
    this.#waiting = undefined;
    this.#dial();
  }
}
