/** HOT PATH. */
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import { CLIENT_SLICE_US, HEAVY_BUDGET_US, TICK_BUDGET_US, UNTIMED_REQUESTS_MAX } from './limits.js';

/** A client whose requests can be deferred to a later tick. */
export interface Schedulable {
  resumeScheduled(): void;
}

/**
 * Time-slices request processing, with a limit per client and a limit for all clients per tick. Single requests are
 * fast, but a client may pipeline thousands. Time is charged up to the last synchronous reply, whose timestamp is taken
 * anyway. Requests that wait for other nodes have no such reply, so the clock is also read after a few of them.
 */
export class ClientScheduler {
  readonly #timers: Timers;
  readonly #clock: Clock;
  /** Time used by the clients already served in this tick. */
  #spentUs = 0;
  #startUs = 0;
  #lastUs = 0;
  #untimedRequests = 0;
  #isServing = false;
  /** Deferred clients. Light ones were stopped by the tick's budget, and heavy ones exhausted their own slice. */
  #light: Schedulable[] = [];
  #heavy: Schedulable[] = [];
  #isScheduled = false;

  constructor(timers: Timers, clock: Clock) {
    this.#timers = timers;
    this.#clock = clock;
  }

  /** Whether a client's time slice is in progress. */
  get isServing(): boolean {
    return this.#isServing;
  }

  /** Starts a client's time slice, which lasts until `end`. Returns whether the tick has budget left. */
  begin(nowUs: number): boolean {
    this.#isServing = true;
    this.#startUs = nowUs;
    this.#lastUs = nowUs;
    return this.#spentUs < TICK_BUDGET_US;
  }

  end(): void {
    this.#isServing = false;
    this.#spentUs += this.#lastUs - this.#startUs;
    this.#startUs = this.#lastUs;
  }

  /** Charges the current slice up to the time of a reply. */
  recordReply(nowUs: number): void {
    if (!this.#isServing) return;
    this.#lastUs = nowUs;
    this.#untimedRequests = 0;
  }

  recordRequest(): void {
    if (this.#isServing && ++this.#untimedRequests >= UNTIMED_REQUESTS_MAX) this.recordReply(this.#clock.monotonicUs());
  }

  /** Whether the current client should wait for the next tick. */
  get shouldYield(): boolean {
    const sliceUs = this.#sliceUs;
    return sliceUs >= CLIENT_SLICE_US || this.#spentUs + sliceUs >= TICK_BUDGET_US;
  }

  /** Time used by the current client so far. */
  get #sliceUs(): number {
    return this.#lastUs - this.#startUs;
  }

  /** Resets the budget for the next tick. */
  endTick(): void {
    this.#spentUs = 0;
    this.#startUs = this.#lastUs;
  }

  /**
   * Queues `client` for a later tick. Light clients run before heavy ones, each in FIFO order. Do not call again until
   * the client has run.
   */
  defer(client: Schedulable): void {
    (this.#sliceUs < CLIENT_SLICE_US ? this.#light : this.#heavy).push(client);
    this.#schedule();
  }

  /** Like `defer`, for work that spans many ticks. Always uses the budget of heavy clients. */
  deferLong(client: Schedulable): void {
    this.#heavy.push(client);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#timers.endOfTick(this.#serve);
  }

  readonly #serve = (): void => {
    // Clients deferred during this pass join those left unserved. The `#schedule` call at the end covers both.
    this.endTick();
    const light = this.#light;
    const heavy = this.#heavy;
    this.#light = [];
    this.#heavy = [];
    const lightServed = this.#serveUntil(light, TICK_BUDGET_US);
    // Heavy clients always get their budget, so that they cannot starve.
    const heavyServed = this.#serveUntil(heavy, this.#spentUs + HEAVY_BUDGET_US);
    this.#isServing = false;
    // Unserved clients go ahead of those that ran and were deferred again.
    this.#light = [...light.slice(lightServed), ...this.#light];
    this.#heavy = [...heavy.slice(heavyServed), ...this.#heavy];
    this.#isScheduled = false;
    if (this.#light.length + this.#heavy.length > 0) this.#schedule();
  };

  /** Serves clients until the time spent in this tick reaches `spentUsMax`. Returns how many were served. */
  #serveUntil(clients: readonly Schedulable[], spentUsMax: number): number {
    let at = 0;
    while (at < clients.length && this.#spentUs < spentUsMax) {
      this.begin(this.#clock.monotonicUs());
      clients[at++]?.resumeScheduled();
      this.end();
    }
    return at;
  }
}
