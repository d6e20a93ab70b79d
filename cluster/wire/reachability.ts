/**
 * Tracks whether one peer is reachable, since when, and if not, why. Each method takes a link event and returns whether
 * reachability changed. Depends only on the clock.
 *
 * ```
 *   away (down)        -- link up ---------------------------> reachable
 *   away               -- link up, last link was unstable ---> trial (probation)
 *   trial              -- link lasts PROBATION_MS -----------> reachable
 *   trial, reachable   -- link lost -------------------------> away
 * ```
 *
 * A link is stable once it has lasted `STABLE_MS`. A peer that restarted or was disconnected once is therefore
 * reachable as soon as it reconnects, while a flapping peer stays down until a link lasts.
 */
import type { Clock } from '../ports/clock.js';
import { PROBATION_MS, STABLE_MS } from './limits.js';

type State = 'away' | 'trial' | 'reachable';

/** A peer's reachability, as reported to operators. */
export interface PeerView {
  readonly reachable: boolean;
  /** Time of the last change, as Unix time in ms on this node's clock. */
  readonly sinceMs: number;
  /** Time since the last change, on the monotonic clock. */
  readonly forMs: number;
  /** Number of reachability changes since this node started. */
  readonly changes: number;
  /** Why the peer can't be reached; '' if it can. */
  readonly reason: string;
}

export class Reachability implements PeerView {
  sinceMs: number;
  changes = 0;
  reason = 'not reached yet';
  readonly #clock: Clock;
  #state: State = 'away';
  /** Monotonic time of the last reachability change. */
  #sinceUs: number;
  /** When the latest link was established. */
  #linkSinceUs = 0;
  /** Initially true, so a peer's first link skips probation. */
  #lastWasStable = true;
  #isFirst = true;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.sinceMs = clock.nowMs();
    this.#sinceUs = clock.monotonicUs();
  }

  /** HOT PATH. */
  get reachable(): boolean {
    return this.#state === 'reachable';
  }

  get onProbation(): boolean {
    return this.#state === 'trial';
  }

  get forMs(): number {
    return Math.round((this.#clock.monotonicUs() - this.#sinceUs) / 1000);
  }

  /**
   * Call when a handshake completes. A peer with a new incarnation skips probation. Returns whether reachability
   * changed.
   */
  linkEstablished(isNewIncarnation: boolean): boolean {
    this.#linkSinceUs = this.#clock.monotonicUs();
    if (!this.#lastWasStable && !isNewIncarnation) {
      this.#state = 'trial';
      return false;
    }
    return this.#change('reachable', '');
  }

  /** Call when a link is lost or a dial fails. Returns whether reachability changed, which happens once per outage. */
  linkLost(reason: string): boolean {
    if (this.#state !== 'away') this.#lastWasStable = this.#linkAgeMs() >= STABLE_MS;
    if (this.#state === 'reachable' || this.#isFirst) return this.#change('away', reason);
    this.#state = 'away';
    this.reason = reason;
    return false;
  }

  /**
   * Call periodically with the time data last arrived. Ends probation and returns true if the link has lasted long
   * enough and the peer has sent data since the handshake.
   */
  tryEndProbation(receivedUs: number): boolean {
    if (this.#state !== 'trial' || this.#linkAgeMs() < PROBATION_MS || receivedUs <= this.#linkSinceUs) return false;
    return this.#change('reachable', '');
  }

  #linkAgeMs(): number {
    return (this.#clock.monotonicUs() - this.#linkSinceUs) / 1000;
  }

  #change(state: State, reason: string): true {
    this.#isFirst = false;
    this.#state = state;
    this.reason = reason;
    this.changes++;
    this.sinceMs = this.#clock.nowMs();
    this.#sinceUs = this.#clock.monotonicUs();
    return true;
  }
}
