/**
 * HOT PATH. Limits the commands in flight while the cluster lags. A command that has started must meet the timeouts
 * between nodes, whereas one that waits here cannot fail. The limit halves at each long lag, and grows while the lag is
 * short.
 */
import type { Timers } from '../../../cluster/ports/timers.js';
import { WINDOW } from './limits.js';

interface WaitingClient {
  resumeScheduled(): void;
}

const UNLIMITED = Number.POSITIVE_INFINITY;
/** Health checks, logins and these administrative commands never wait. */
const LOCAL_COMMANDS =
  /^(ping|auth|hello|select|info|role|acl|client|config|cluster|script|slowlog|latency|shutdown|quit)$/i;

export class AdmissionWindow {
  #limit = UNLIMITED;
  /** The commands that count, oldest first, each with the time of its start. */
  readonly #inFlight = new Map<object, number>();
  /** In arrival order. */
  readonly #waiting = new Set<WaitingClient>();
  #admitted: WaitingClient | undefined;
  /** The commands in flight that started before there was a limit. */
  #earlierCount = 0;
  /** A clock that advances with each sample, but less during a lag, which explains why commands take long. */
  #age = 0;
  #limitedAt = 0;
  /** When the lag was last long or a client waited. */
  #neededAt = 0;
  #recentLag = 0;
  #wasFull = false;
  #isScheduled = false;

  constructor(
    private readonly timers: Pick<Timers, 'endOfTick'>,
    private readonly totals: { readonly outstanding: number },
  ) {}

  /** The maximum commands in flight, or undefined if there is none. */
  get limit(): number | undefined {
    return this.#limit === UNLIMITED ? undefined : this.#limit;
  }

  /**
   * Returns true if the client's next command must wait. The client is then resumed later, unless it calls `withdraw`.
   */
  holds(client: WaitingClient, name?: Buffer): boolean {
    if (this.#limit === UNLIMITED) return false;
    if (!this.#isFull && (this.#waiting.size === 0 || client === this.#admitted)) return false;
    if (name !== undefined && LOCAL_COMMANDS.test(name.toString('latin1'))) return false;
    this.#waiting.add(client);
    this.#wasFull = true;
    return true;
  }

  withdraw(client: WaitingClient): void {
    if (this.#waiting.size > 0) this.#waiting.delete(client);
  }

  enter(command: object): void {
    if (this.#limit !== UNLIMITED) this.#inFlight.set(command, this.#age);
  }

  leave(command: object): void {
    if (this.#limit === UNLIMITED) return;
    if (!this.#inFlight.delete(command) && this.#earlierCount > 0) this.#earlierCount--;
    this.#admitSoon();
  }

  /** Stops counting a command that has begun to wait for another client. */
  exempt(command: object | undefined): void {
    if (command !== undefined && this.#inFlight.delete(command)) this.#admitSoon();
  }

  /** Resumes all waiting clients now. Used at shutdown. */
  lift(): void {
    this.#limit = UNLIMITED;
    this.#admit();
  }

  /** Call at each sample of the lag, which is given as a share of the timeout. */
  adjust(lagShare: number): void {
    const isFull = this.#wasFull || this.#waiting.size > 0;
    this.#wasFull = false;
    this.#recentLag = Math.max(lagShare, this.#recentLag * WINDOW.lagDecay);
    this.#age += Math.min(1, WINDOW.shortLag / lagShare);
    if (isFull || lagShare > WINDOW.shortLag) this.#neededAt = this.#age;
    if (lagShare > WINDOW.longLag) this.#shrink();
    else if (this.#age - this.#neededAt > WINDOW.unneededAge) this.#limit = UNLIMITED;
    else if (isFull && this.#recentLag <= WINDOW.shortLag) this.#limit = Math.ceil(this.#limit * WINDOW.growth);
    // Commands that are still in flight after the lag has ended are not its cause.
    if (lagShare <= WINDOW.shortLag || this.#age - this.#limitedAt > WINDOW.countedAge) this.#earlierCount = 0;
    for (const [command, enteredAt] of this.#inFlight) {
      if (this.#age - enteredAt <= WINDOW.countedAge) break;
      this.#inFlight.delete(command);
    }
    this.#admitSoon();
  }

  get #isFull(): boolean {
    // Earlier commands must not close the window, because they may be blocked clients that never leave.
    return this.#inFlight.size >= Math.max(WINDOW.min, this.#limit - this.#earlierCount);
  }

  #shrink(): void {
    if (this.#limit === UNLIMITED) {
      this.#earlierCount = this.totals.outstanding;
      this.#limitedAt = this.#age;
    }
    this.#limit = Math.max(
      WINDOW.min,
      Math.floor(Math.min(this.#limit, this.totals.outstanding + WINDOW.headroom) / 2),
    );
  }

  #admitSoon(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    this.timers.endOfTick(this.#admit);
  }

  readonly #admit = (): void => {
    // A client that fills the window queues again, behind the others.
    for (const client of this.#waiting) {
      if (this.#isFull) break;
      this.#waiting.delete(client);
      this.#admitted = client;
      client.resumeScheduled();
    }
    this.#admitted = undefined;
    this.#isScheduled = false;
  };
}
