/** HOT PATH: each command reads `isOn`. */
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import type { ClientConnection } from '../connection/connection.js';

/**
 * `CLIENT PAUSE`: commands of all clients, or only those that write, wait until the pause is over. Monitors are not
 * affected.
 */
export class ClientPause {
  isOn = false;
  #onlyWrites = true;
  #endMs = 0;
  /** Set during a `CLIENT PAUSE`. */
  #timer: Timer | undefined;
  #writeStops = 0;
  /** The paused commands in arrival order, at most one per client. */
  #held = new Map<ClientConnection, { readonly isWrite: boolean; readonly run: () => void }>();

  constructor(
    private readonly clock: Clock,
    private readonly timers: Pick<Timers, 'after'>,
  ) {}

  /** If a pause is already active, the later deadline and the stricter mode win, as in Redis. */
  begin(ms: number, onlyWrites: boolean): void {
    const endMs = this.clock.nowMs() + ms;
    this.#endMs = this.#timer !== undefined ? Math.max(this.#endMs, endMs) : endMs;
    this.#onlyWrites = onlyWrites && this.#onlyWrites;
    this.isOn = true;
    this.#timer?.stop();
    this.#timer = this.timers.after(this.#endMs - this.clock.nowMs(), () => this.end());
  }

  /** Pauses writes until the returned function is called, even if `end` is called earlier. */
  stopWrites(): () => void {
    this.isOn = true;
    this.#writeStops++;
    return () => {
      this.#writeStops--;
      if (this.#timer === undefined) this.end();
    };
  }

  /** Whether a command of this client has to wait. */
  appliesTo(connection: ClientConnection, isWrite: boolean): boolean {
    return this.isOn && !connection.isMonitor && (isWrite || !this.#onlyWrites);
  }

  /** Suspends the client's requests, and calls `run` when the pause ends, unless the client has disconnected. */
  hold(connection: ClientConnection, isWrite: boolean, run: () => void): void {
    connection.requests.suspendBlocked();
    const abandon = (): boolean => this.#held.delete(connection);
    const drop = (): void => {
      if (abandon()) release(connection, run);
    };
    connection.block = { end: undefined, canUnblock: false, abandon, drop };
    this.#held.set(connection, { isWrite, run });
  }

  /** Number of paused commands. */
  get heldCount(): number {
    return this.#held.size;
  }

  /** Ends the pause and runs the waiting commands, except for the writes that `stopWrites` holds. */
  end(): void {
    this.#timer?.stop();
    this.#timer = undefined;
    this.#onlyWrites = true;
    this.isOn = this.#writeStops > 0;
    const held = this.#held;
    this.#held = new Map();
    for (const [connection, command] of held) {
      // A released command may itself stop the writes.
      if (command.isWrite && this.#writeStops > 0) this.#held.set(connection, command);
      else release(connection, command.run);
    }
  }
}

function release(connection: ClientConnection, run: () => void): void {
  connection.block = undefined;
  connection.requests.resumeWith(run);
}
