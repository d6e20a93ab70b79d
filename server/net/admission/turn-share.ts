/** HOT PATH. */
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import { CLIENT_TURN_US, CLIENTS_TURN_US, GREEDY_TURN_US } from './limits.js';

/** A client whose requests wait because the time of a turn is used up. */
export interface TurnGuest {
  /** Runs the waiting requests. */
  goOnInTurn(): void;
}

/**
 * Limits the time of short requests: for one client at a stretch, and for all clients in a turn. One such request is
 * quick, but a client may send thousands of the slower ones at once. The time counts up to the last answer that was
 * given at once, which is measured anyway. Requests that ask other nodes cost this node little, and a connection has
 * few of them under way.
 */
export class TurnShare {
  readonly #timers: Timers;
  readonly #clock: Clock;
  /** Time that clients served earlier in this turn have taken. */
  #spentUs = 0;
  #startUs = 0;
  #lastUs = 0;
  #isServing = false;
  /**
   * Clients that came when the time of the turn was used up; and heavy clients, which have used up their stretch and
   * want more.
   */
  #late: TurnGuest[] = [];
  #greedy: TurnGuest[] = [];
  #isDue = false;

  constructor(timers: Timers, clock: Clock) {
    this.#timers = timers;
    this.#clock = clock;
  }

  /** Whether requests of a client are running. */
  get isServing(): boolean {
    return this.#isServing;
  }

  /** Begins to run requests of a client, until `end`. Returns whether there is time left. */
  begin(nowUs: number): boolean {
    this.#isServing = true;
    this.#startUs = nowUs;
    this.#lastUs = nowUs;
    return this.#spentUs < CLIENTS_TURN_US;
  }

  end(): void {
    this.#isServing = false;
    this.#spentUs += this.#lastUs - this.#startUs;
    this.#startUs = this.#lastUs;
  }

  /** A request was answered at this time. */
  note(nowUs: number): void {
    if (this.#isServing) this.#lastUs = nowUs;
  }

  /** Whether the present client should wait for the next turn. */
  get isSpent(): boolean {
    const ownUs = this.#ownUs;
    return ownUs >= CLIENT_TURN_US || this.#spentUs + ownUs >= CLIENTS_TURN_US;
  }

  /** Time that the present client has taken so far. */
  get #ownUs(): number {
    return this.#lastUs - this.#startUs;
  }

  /** Ends the turn. Clients that are served from now on have all the time of the next one. */
  turnEnded(): void {
    this.#spentUs = 0;
    this.#startUs = this.#lastUs;
  }

  /**
   * `guest` goes on in a later turn, behind waiting clients of its kind. Clients that had little or no time in this
   * turn come first. To be called once until it goes on.
   */
  defer(guest: TurnGuest): void {
    (this.#ownUs < CLIENT_TURN_US ? this.#late : this.#greedy).push(guest);
    this.#callLater();
  }

  /** As `defer`, for work of many turns. It shares the time of heavy clients. */
  deferLong(guest: TurnGuest): void {
    this.#greedy.push(guest);
    this.#callLater();
  }

  #callLater(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#timers.endOfTurn(this.#serve);
  }

  readonly #serve = (): void => {
    // Clients that are deferred meanwhile wait with those that are not served; the call below is for them too.
    this.turnEnded();
    const late = this.#late;
    const greedy = this.#greedy;
    this.#late = [];
    this.#greedy = [];
    const lateServed = this.#serveUntil(late, CLIENTS_TURN_US);
    // Heavy clients get this time in any case, so that they finish too.
    const greedyServed = this.#serveUntil(greedy, this.#spentUs + GREEDY_TURN_US);
    this.#isServing = false;
    // Clients that were not served come before those that want more.
    this.#late = [...late.slice(lateServed), ...this.#late];
    this.#greedy = [...greedy.slice(greedyServed), ...this.#greedy];
    this.#isDue = false;
    if (this.#late.length + this.#greedy.length > 0) this.#callLater();
  };

  /** Serves clients until the given time of the turn is used up. Returns how many were served. */
  #serveUntil(guests: readonly TurnGuest[], spentUsMax: number): number {
    let at = 0;
    while (at < guests.length && this.#spentUs < spentUsMax) {
      this.begin(this.#clock.monotonicUs());
      guests[at++]?.goOnInTurn();
      this.end();
    }
    return at;
  }
}
