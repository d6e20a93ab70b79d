import type net from 'node:net';
import { PassThrough } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Log } from '../../../cluster/ports/log.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import { QuietLog } from '../../../cluster/wire/quiet-log.js';
import { readingShared } from '../../../cluster/wire/shared-reads.js';
import { BufferPool } from '../../protocol/resp/reply-memory.js';
import { RequestMemory } from '../../protocol/resp/request-bytes.js';
import { TurnShare } from '../admission/turn-share.js';
import type { TlsDoor } from '../tls/tls-door.js';
import type { ClientRegistry } from './client-registry.js';
import type { ClientSocket, ConnectionContext, RequestHandler } from './connection.js';
import { ClientConnection } from './connection.js';
import { type ClientLimits, LINGER_US, refusedMax } from './limits.js';
import { type LocalSocket, OpenPorts, type PortOptions } from './open-ports.js';
import { FlushQueue } from './socket-writer.js';

export interface ListenOptions extends PortOptions {
  /** Clients come in through it; not given: they come without TLS. */
  readonly door?: TlsDoor;
}

const FULL = '-ERR max number of clients reached\r\n';
const MS_PER_S = 1000;
const KEEP_ALIVE_PROBES = 3;
const US_PER_MS = 1000;

/** Accepts clients and gives each a connection. */
export class ClientListener {
  private readonly ports: OpenPorts;
  private readonly context: ConnectionContext;
  private readonly refused = new Set<net.Socket>();
  private readonly quietLog: QuietLog;
  private boundPort = 0;

  constructor(
    private readonly world: { readonly clock: Clock; readonly timers: Timers; readonly log: Log },
    private readonly clients: ClientRegistry,
    private readonly limits: ClientLimits,
    handler: RequestHandler,
  ) {
    this.quietLog = new QuietLog(world.clock, world.log);
    this.ports = new OpenPorts(this.quietLog);
    const share = new TurnShare(world.timers, world.clock);
    this.context = {
      handler,
      times: handler.times,
      limits,
      clock: world.clock,
      flushes: new FlushQueue(world.timers, share),
      share,
      pool: new BufferPool(),
      requestMemory: new RequestMemory(),
      totals: clients.totals,
      gone: (connection, reason) => clients.gone(connection, reason),
      released: (connection) => clients.released(connection),
    };
  }

  /** The port for clients, from the last call of `listen`. 0 until that is done. */
  get port(): number {
    return this.boundPort;
  }

  /**
   * Listens on all addresses, in addition to those of earlier calls. Returns the port. Rejects with `ListenError`, and
   * then listens on none of them.
   */
  async listen(options: ListenOptions): Promise<number> {
    const { door } = options;
    if (door !== undefined) this.waitBehind(door);
    const take = door === undefined ? (socket: net.Socket) => this.acceptPlain(socket) : this.throughDoor(door);
    this.boundPort = await this.ports.listen(options, take);
    return this.boundPort;
  }

  /** Listens on a Unix socket, in the place of one that is left of an earlier process. Rejects with `ListenError`. */
  listenLocally(local: LocalSocket): Promise<void> {
    return this.ports.listenLocally(local, (socket) => this.acceptPlain(socket, local.path));
  }

  /**
   * Accepts no more clients, and ends all after their last replies. Those that are left at `deadlineMs` are closed at
   * once.
   */
  async close(deadlineMs: number): Promise<void> {
    const stopped = this.ports.close();
    await this.clients.endAll(deadlineMs);
    for (const socket of this.refused) socket.destroy();
    await stopped;
  }

  /** Takes a connection that did not come through a port. */
  adopt(socket: ClientSocket): ClientConnection {
    const connection = new ClientConnection(this.clients.nextId(), socket, this.context);
    this.clients.add(connection);
    return connection;
  }

  /** A connection without a socket, which counts as no client. It runs commands for the clients of other nodes. */
  detachedConnection(): ClientConnection {
    const nowhere = { remoteAddress: undefined, remotePort: undefined, localAddress: undefined, localPort: undefined };
    return new ClientConnection(0, Object.assign(new PassThrough(), nowhere), this.context);
  }

  /** As in Redis, a client beyond the limit does not even get a TLS handshake. */
  private throughDoor(door: TlsDoor): (socket: net.Socket) => void {
    return (socket) => {
      if (!this.clients.isFull) {
        this.keepAlive(socket);
        door.take(socket);
        return;
      }
      this.clients.totals.connectionsRefused++;
      socket.destroy();
    };
  }

  private waitBehind(door: TlsDoor): void {
    door.leadTo({
      admit: (socket) => this.accept(socket),
      takesPlain: () => false,
      admitPlain: (socket) => socket.destroy(),
      turnedAway: (address, reason) => {
        const host = address.slice(0, address.lastIndexOf(':'));
        this.quietLog.warn(`${host} ${reason}`, { address, reason }, 'the TLS handshake of a client has failed');
      },
    });
  }

  /** As in Redis, a silent client is probed, and closed after twice that time. */
  private keepAlive(socket: net.Socket): void {
    const { keepAliveS } = this.limits;
    if (keepAliveS === 0) return;
    const idleMs = keepAliveS * MS_PER_S;
    // Node.js 20 and 22 ignore the last two arguments. There a client that does not answer is closed ten seconds after
    // the first probe.
    const everyMs = Math.max(MS_PER_S, idleMs / KEEP_ALIVE_PROBES);
    Reflect.apply(socket.setKeepAlive, socket, [true, idleMs, everyMs, KEEP_ALIVE_PROBES]);
  }

  private acceptPlain(accepted: net.Socket, path?: string): void {
    const socket = readingShared(accepted, true, (from, bytes) => {
      from.emit('data', bytes);
    });
    this.accept(socket, path);
    socket.resume();
  }

  /** `path`: that of the Unix socket through which it came. */
  private accept(socket: net.Socket, path?: string): void {
    const fault = this.clients.isFull ? FULL : this.faultOf(socket, path);
    if (fault !== undefined) {
      this.refuse(socket, fault);
      return;
    }
    if (!(socket instanceof TLSSocket)) this.keepAlive(socket);
    this.clients.add(new ClientConnection(this.clients.nextId(), socket, this.context, path));
  }

  /** Why a client may not come in from where it is. */
  private faultOf({ remoteAddress }: net.Socket, path: string | undefined): string | undefined {
    return path === undefined ? this.context.handler.doorFault(remoteAddress) : undefined;
  }

  private refuse(socket: net.Socket, fault: string): void {
    this.clients.totals.connectionsRefused++;
    if (this.refused.size >= refusedMax(this.limits.clientsMax)) {
      socket.destroy();
      return;
    }
    this.refused.add(socket);
    const timer = this.world.timers.after(LINGER_US / US_PER_MS, () => socket.destroy());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      timer.stop();
      this.refused.delete(socket);
    });
    socket.resume();
    socket.end(fault);
  }
}
