import type net from 'node:net';
import { PassThrough } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Log } from '../../../cluster/ports/log.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import { RateLimitedLog } from '../../../cluster/wire/rate-limited-log.js';
import { readingShared } from '../../../cluster/wire/shared-reads.js';
import { BufferPool } from '../../protocol/resp/reply-memory.js';
import { RequestMemory } from '../../protocol/resp/request-bytes.js';
import type { TlsAcceptor } from '../tls/tls-acceptor.js';
import type { ClientRegistry } from './client-registry.js';
import { ClientScheduler } from './client-scheduler.js';
import type { ClientSocket, ConnectionContext, RequestHandler } from './connection.js';
import { ClientConnection } from './connection.js';
import { type ClientLimits, LINGER_US, refusedMax } from './limits.js';
import { type LocalSocket, OpenPorts, type PortOptions } from './open-ports.js';
import { FlushQueue } from './socket-writer.js';

export interface ListenOptions extends PortOptions {
  /** Performs the TLS handshakes. Omit it for a plaintext port. */
  readonly acceptor?: TlsAcceptor;
}

const FULL = '-ERR max number of clients reached\r\n';
const MS_PER_S = 1000;
const KEEP_ALIVE_PROBES = 3;
const US_PER_MS = 1000;

/** Creates a socketless connection that is not counted as a client. */
export function detachedConnection(context: ConnectionContext): ClientConnection {
  const noAddress = { remoteAddress: undefined, remotePort: undefined, localAddress: undefined, localPort: undefined };
  return new ClientConnection(0, Object.assign(new PassThrough(), noAddress), context);
}

/** Accepts client sockets and creates a `ClientConnection` for each. */
export class ClientListener {
  readonly #ports: OpenPorts;
  readonly #context: ConnectionContext;
  readonly #refused = new Set<net.Socket>();
  readonly #quietLog: RateLimitedLog;
  #boundPort = 0;

  constructor(
    private readonly world: { readonly clock: Clock; readonly timers: Timers; readonly log: Log },
    private readonly clients: ClientRegistry,
    private readonly ids: { next(): number },
    private readonly limits: ClientLimits,
    handler: RequestHandler,
  ) {
    this.#quietLog = new RateLimitedLog(world.clock, world.log);
    this.#ports = new OpenPorts(this.#quietLog);
    const scheduler = new ClientScheduler(world.timers, world.clock);
    this.#context = {
      handler,
      timings: handler.times,
      limits,
      clock: world.clock,
      flushes: new FlushQueue(world.timers, scheduler),
      scheduler,
      window: clients.window,
      pool: new BufferPool(),
      requestMemory: new RequestMemory(),
      totals: clients.totals,
      onDisconnected: (connection, reason) => clients.onDisconnected(connection, reason),
      onSocketClosed: (connection) => clients.onSocketClosed(connection),
    };
  }

  /** The port bound by the last `listen` call, or 0 before that. */
  get port(): number {
    return this.#boundPort;
  }

  /**
   * Listens on all addresses, in addition to those of earlier calls. Returns the port. Rejects with `ListenError`, and
   * then listens on none of them.
   */
  async listen(options: ListenOptions): Promise<number> {
    const { acceptor } = options;
    if (acceptor !== undefined) this.#attachAcceptor(acceptor);
    const onConnection =
      acceptor === undefined ? (socket: net.Socket) => this.#acceptPlain(socket) : this.#tlsHandler(acceptor);
    this.#boundPort = await this.#ports.listen(options, onConnection);
    return this.#boundPort;
  }

  /** Listens on a Unix socket, replacing any stale socket file. Rejects with `ListenError`. */
  listenUnix(local: LocalSocket): Promise<void> {
    return this.#ports.listenUnix(local, (socket) => this.#acceptPlain(socket, local.path));
  }

  /**
   * Stops accepting, closes all clients after their pending replies, and force-closes any that remain after
   * `deadlineMs`.
   */
  async close(deadlineMs: number): Promise<void> {
    const stopped = this.#ports.close();
    await this.clients.endAll(deadlineMs);
    for (const socket of this.#refused) socket.destroy();
    await stopped;
  }

  /** Registers a connection that was not accepted on a listening port. */
  adopt(socket: ClientSocket): ClientConnection {
    const connection = new ClientConnection(this.ids.next(), socket, this.#context);
    this.clients.add(connection);
    return connection;
  }

  /** Creates a connection that runs commands for the clients of other nodes. */
  detachedConnection(): ClientConnection {
    return detachedConnection(this.#context);
  }

  /** As in Redis, a client beyond the limit does not even get a TLS handshake. */
  #tlsHandler(acceptor: TlsAcceptor): (socket: net.Socket) => void {
    return (socket) => {
      if (!this.clients.isFull) {
        this.#keepAlive(socket);
        acceptor.accept(socket);
        return;
      }
      this.clients.totals.connectionsRefused++;
      socket.destroy();
    };
  }

  #attachAcceptor(acceptor: TlsAcceptor): void {
    acceptor.setHandler({
      admit: (socket) => this.#accept(socket),
      acceptsPlain: () => false,
      admitPlain: (socket) => socket.destroy(),
      onRejected: (address, reason) => {
        const host = address.slice(0, address.lastIndexOf(':'));
        this.#quietLog.warn(`${host} ${reason}`, { address, reason }, 'the TLS handshake of a client has failed');
      },
    });
  }

  /** Enables TCP keep-alive. As in Redis, a dead client is dropped after twice the configured interval. */
  #keepAlive(socket: net.Socket): void {
    const { keepAliveS } = this.limits;
    if (keepAliveS === 0) return;
    const idleMs = keepAliveS * MS_PER_S;
    const everyMs = Math.max(MS_PER_S, idleMs / KEEP_ALIVE_PROBES);
    socket.setKeepAlive(true, idleMs, everyMs, KEEP_ALIVE_PROBES);
  }

  #acceptPlain(accepted: net.Socket, path?: string): void {
    const socket = readingShared(accepted, true);
    this.#accept(socket, path);
    socket.resume();
  }

  /** `path` is set for a connection on a Unix socket. */
  #accept(socket: net.Socket, path?: string): void {
    const rejection = this.clients.isFull ? FULL : this.#rejectionFor(socket, path);
    if (rejection !== undefined) {
      this.#refuse(socket, rejection);
      return;
    }
    if (!(socket instanceof TLSSocket)) this.#keepAlive(socket);
    this.clients.add(new ClientConnection(this.ids.next(), socket, this.#context, path));
  }

  /** Returns the error reply if the client's address is not allowed. Unix socket clients are always allowed. */
  #rejectionFor({ remoteAddress }: net.Socket, path: string | undefined): string | undefined {
    return path === undefined ? this.#context.handler.rejectionFor(remoteAddress) : undefined;
  }

  #refuse(socket: net.Socket, rejection: string): void {
    this.clients.totals.connectionsRefused++;
    if (this.#refused.size >= refusedMax(this.limits.clientsMax)) {
      socket.destroy();
      return;
    }
    this.#refused.add(socket);
    const timer = this.world.timers.after(LINGER_US / US_PER_MS, () => socket.destroy());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      timer.stop();
      this.#refused.delete(socket);
    });
    socket.resume();
    socket.end(rejection);
  }
}
