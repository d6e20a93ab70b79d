/** HOT PATH: each command reads `isOn`. */
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import type { ClientConnection } from '../connection/connection.js';
import { PAUSE_STEP_MS_MAX } from '../connection/limits.js';

/**
 * `CLIENT PAUSE`: commands of all clients, or only those that write, wait until the pause is over. Monitors are not
 * affected.
 */
export class ClientPause {
  /** Whether commands wait. */
  isOn = false;
  #onlyWrites = true;
  #endMs = 0;
  #timer: Timer | undefined;
  /** The waiting commands, at most one for each client, in the order in which they came. */
  #held = new Map<ClientConnection, () => void>();

  constructor(
    private readonly clock: Clock,
    private readonly timers: Timers,
  ) {}

  /** If there is a pause already, the longer time and the stricter mode count, as in Redis. */
  begin(ms: number, onlyWrites: boolean): void {
    const endMs = this.clock.nowMs() + ms;
    this.#endMs = this.isOn ? Math.max(this.#endMs, endMs) : endMs;
    this.#onlyWrites = onlyWrites && (this.#onlyWrites || !this.isOn);
    this.isOn = true;
    this.#wait();
  }

  /** Whether a command of this client has to wait. */
  concerns(connection: ClientConnection, isWrite: boolean): boolean {
    return this.isOn && !connection.isMonitor && (isWrite || !this.#onlyWrites);
  }

  /** Keeps back the client's further requests, and calls `run` when the pause is over, unless the client has gone. */
  hold(connection: ClientConnection, run: () => void): void {
    connection.requests.suspendListening();
    connection.block = { end: undefined, mayEnd: false, abandon: () => this.#held.delete(connection) };
    this.#held.set(connection, run);
  }

  /** How many commands wait. */
  get heldCount(): number {
    return this.#held.size;
  }

  /** Ends the pause and runs the waiting commands. */
  end(): void {
    this.isOn = false;
    this.#timer?.stop();
    this.#timer = undefined;
    const held = this.#held;
    this.#held = new Map();
    for (const [connection, run] of held) {
      connection.block = undefined;
      connection.requests.resumeWith(run);
    }
  }

  /** Waits in steps, because a pause may be longer than the longest timer. */
  #wait(): void {
    this.#timer?.stop();
    const leftMs = this.#endMs - this.clock.nowMs();
    this.#timer = this.timers.after(Math.max(0, Math.min(leftMs, PAUSE_STEP_MS_MAX)), () => {
      if (this.clock.nowMs() >= this.#endMs) this.end();
      else this.#wait();
    });
  }
}
