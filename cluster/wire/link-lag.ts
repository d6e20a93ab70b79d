/**
 * How long a link's messages wait at its two ends, measured with PINGs. A PING needs no work, so whatever it takes
 * beyond the link's shortest round trip is spent waiting for a CPU or behind other messages. Pure.
 */
import { PATIENCE } from './limits.js';

/** The shortest round trip is forgotten at 2 ms a second, because a route can become longer. */
const LENGTH_DRIFT = 0.002;
/** A lag below this is far from the default timeouts, so it is measured at most once in `pauseUs`. */
const SHORT_LAG = { us: 25_000, pauseUs: 250_000 };
export const NO_PING = Number.POSITIVE_INFINITY;

export class LinkLag {
  /** When the open PING was sent. */
  pingSentUs = NO_PING;
  /** The round trip of the last PING, or 0 before the first. */
  roundTripUs = 0;
  #shortestUs = Number.POSITIVE_INFINITY;
  #pongUs: number | undefined;
  #patientUntilUs = 0;

  /** The part of the last round trip that the link's length does not explain. */
  get lastQueuedUs(): number {
    return Math.max(0, this.roundTripUs - this.#shortestUs);
  }

  /** The same for the last or the open round trip, whichever is longer. */
  queuedUs(nowUs: number): number {
    return Math.max(this.lastQueuedUs, nowUs - this.pingSentUs - this.#shortestUs);
  }

  /** Whether another PING would tell nothing of use. `replyUs` is the round trip of the last request. */
  isCurrent(nowUs: number, replyUs: number): boolean {
    const isShort = Math.max(this.roundTripUs, replyUs) - this.#shortestUs < SHORT_LAG.us;
    return isShort && this.#pongUs !== undefined && nowUs - this.#pongUs < SHORT_LAG.pauseUs;
  }

  /** Records a round trip that only bounds the link's length, such as that of the handshake. */
  bound(roundTripUs: number): void {
    this.#shortestUs = Math.min(this.#shortestUs, roundTripUs);
  }

  recordPong(nowUs: number): void {
    this.roundTripUs = nowUs - this.pingSentUs;
    this.pingSentUs = NO_PING;
    this.#shortestUs += (nowUs - (this.#pongUs ?? nowUs)) * LENGTH_DRIFT;
    this.#pongUs = nowUs;
    this.bound(this.roundTripUs);
    this.#patientUntilUs = Math.max(this.#patientUntilUs, nowUs + PATIENCE.lags * this.lastQueuedUs);
  }

  /** How long a request may take at the recent lag. It declines as a peak ages. */
  allowanceUs(nowUs: number): number {
    return Math.max(this.#patientUntilUs - nowUs, PATIENCE.lags * (nowUs - this.pingSentUs - this.#shortestUs));
  }
}
