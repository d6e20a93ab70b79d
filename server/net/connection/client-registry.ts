import type { Clock } from '../../../cluster/ports/clock.js';
import type { Log } from '../../../cluster/ports/log.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import { RateLimitedLog } from '../../../cluster/wire/rate-limited-log.js';
import { AdmissionWindow } from './admission-window.js';
import type { ClientConnection } from './connection.js';
import { type ClientLimits, LINGER_US, NOTICE_GRACE_MS, OUTPUT_STALL_US, SWEEP_PERIOD_MS } from './limits.js';
import { TrafficTotals } from './traffic-totals.js';

const US_PER_S = 1_000_000;

/** Tracks this node's clients, and enforces `maxclients` and the idle timeout. */
export class ClientRegistry implements Iterable<ClientConnection> {
  readonly totals = new TrafficTotals();
  readonly window: AdmissionWindow;
  /** The clients that have sent `SYNC` or `PSYNC`. */
  readonly replicas = new Set<ClientConnection>();
  readonly #byIds = new Map<number, ClientConnection>();
  /** Connections that this node has half-closed, with the deadline for the client to close its side. */
  readonly #lingering = new Map<ClientConnection, number>();
  #sweepTimer: Timer | undefined;
  #whenEmpty: (() => void)[] = [];
  /** Rate-limited, because many clients may stop reading at the same time. */
  readonly #quietLog: RateLimitedLog;

  constructor(
    private readonly world: { readonly clock: Clock; readonly timers: Timers; readonly log: Log },
    private readonly limits: ClientLimits,
  ) {
    this.window = new AdmissionWindow(world.timers, this.totals);
    this.#quietLog = new RateLimitedLog(world.clock, world.log);
  }

  /** Clients that can send requests. */
  get count(): number {
    return this.#byIds.size;
  }

  get isFull(): boolean {
    return this.#byIds.size >= this.limits.clientsMax;
  }

  byId(id: number): ClientConnection | undefined {
    return this.#byIds.get(id);
  }

  /** Iterates in connection order. It is safe to close clients while iterating. */
  [Symbol.iterator](): IterableIterator<ClientConnection> {
    return this.#byIds.values();
  }

  /** Called by the listener. */
  add(connection: ClientConnection): void {
    this.#byIds.set(connection.id, connection);
    this.totals.connectionsAccepted++;
    this.#sweepTimer ??= this.world.timers.every(SWEEP_PERIOD_MS, () => this.#sweep());
  }

  /** Called when a connection stops accepting requests. Its socket may still be open. */
  onDisconnected(connection: ClientConnection, reason: string): void {
    this.#byIds.delete(connection.id);
    this.replicas.delete(connection);
    this.#lingering.set(connection, this.world.clock.monotonicUs() + LINGER_US);
    this.world.log.debug({ client: connection.id, address: connection.address, reason }, 'A client disconnected');
  }

  onSocketClosed(connection: ClientConnection): void {
    this.#lingering.delete(connection);
    this.#checkEmpty();
  }

  /**
   * Closes all clients after their pending replies, and force-closes any that remain after `deadlineMs`. Those that
   * await a closing notice get longer.
   */
  async endAll(deadlineMs: number): Promise<void> {
    const emptied = new Promise<void>((resolve) => this.#whenEmpty.push(resolve));
    this.window.lift();
    for (const connection of this) connection.closeAfterReplies();
    const closeAfter = (delayMs: number, isDue: (connection: ClientConnection) => boolean): Timer =>
      this.world.timers.after(delayMs, () => {
        for (const connection of [...this, ...this.#lingering.keys()].filter(isDue))
          connection.close('the server is shutting down');
      });
    const timers = [
      closeAfter(deadlineMs, ({ closingNotice }) => closingNotice === undefined),
      closeAfter(deadlineMs + NOTICE_GRACE_MS, () => true),
    ];
    this.#checkEmpty();
    await emptied;
    for (const timer of timers) timer.stop();
  }

  /** Closes idle, stalled and lingering clients. One periodic sweep avoids a timer per client. */
  #sweep(): void {
    const nowUs = this.world.clock.monotonicUs();
    const idleUs = this.limits.idleTimeoutS * US_PER_S;
    for (const connection of this) {
      const { id, address } = connection;
      if (connection.stalledUs(nowUs) > OUTPUT_STALL_US) {
        this.#quietLog.warn(
          address.slice(0, address.lastIndexOf(':')),
          { client: id, address, bytes: connection.queuedBytes },
          'Closing a client that does not read its replies',
        );
        this.totals.outputBufferCloses++;
        connection.close('it does not read its replies');
      } else if (connection.subscriptions !== undefined) {
        // As in Redis, subscribers are exempt from the idle timeout.
        connection.replies.checkPushed();
      } else if (
        idleUs > 0 &&
        !connection.isMonitor &&
        connection.isIdle &&
        nowUs - Math.max(connection.lastInteractionUs, connection.lastReplyUs) > idleUs
      ) {
        connection.dismiss('it was idle for longer than timeout');
      }
    }
    for (const [connection, untilUs] of this.#lingering) {
      if (nowUs > untilUs) connection.close('it does not close its end');
    }
    this.#checkEmpty();
  }

  #checkEmpty(): void {
    if (this.#byIds.size > 0 || this.#lingering.size > 0) return;
    this.#sweepTimer?.stop();
    this.#sweepTimer = undefined;
    for (const resolve of this.#whenEmpty) resolve();
    this.#whenEmpty = [];
  }
}
