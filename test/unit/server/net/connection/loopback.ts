/**
 * A listener on 127.0.0.1 for which the test supplies the request handler and controls the clock and periodic timers.
 */
import net from 'node:net';
import { setImmediate as nextTick } from 'node:timers/promises';
import type { LogFields } from '../../../../../cluster/ports/log.js';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import type { Timer } from '../../../../../cluster/ports/timers.js';
import { Session } from '../../../../../cluster/routing/session.js';
import { Login } from '../../../../../server/acl/login.js';
import { User } from '../../../../../server/acl/user.js';
import { ClientRegistry } from '../../../../../server/net/connection/client-registry.js';
import type { ClientConnection } from '../../../../../server/net/connection/connection.js';
import type { ClientLimits } from '../../../../../server/net/connection/limits.js';
import { ClientListener } from '../../../../../server/net/connection/listener.js';
import type { ReplySlot } from '../../../../../server/net/connection/reply-queue.js';
import { CommandTable } from '../../../../../server/protocol/catalog/command-table.js';
import { CommandCatalogue } from '../../../../../server/protocol/catalog/known-commands.js';

/** Guards against hangs. On a busy machine, a million commands take a minute. */
const DEADLINE_MS = 300_000;
const GRACE_MS = 100;
const MB = 1024 * 1024;

const LIMITS: ClientLimits = {
  bulkBytesMax: 512 * MB,
  argumentsMax: MB,
  queryBufferBytesMax: 64 * MB,
  clientsMax: 100,
  idleTimeoutS: 0,
  keepAliveS: 300,
  outputBytesMax: 64 * MB,
  messages: { hardBytes: 32 * MB, softBytes: 8 * MB, softS: 60 },
};

/** Handles one request. Must call `slot.complete()`, immediately or later. */
export type RequestHandler = (slot: ReplySlot, args: readonly Buffer[], connection: ClientConnection) => void;

/** Periodic timers fire only when the test advances time. Event loop ticks and one-shot timers are real. */
class SteppedTimers extends NodeTimers {
  readonly periodic = new Set<() => void>();

  override every(_periodMs: number, callback: () => void): Timer {
    this.periodic.add(callback);
    return { stop: () => this.periodic.delete(callback) };
  }
}

export class Loopback {
  readonly logged: { fields: LogFields; message: string }[] = [];
  readonly clients: ClientRegistry;
  readonly listener: ClientListener;
  readonly #timers = new SteppedTimers();
  readonly #opened: net.Socket[] = [];
  #nowUs = 1_000_000;

  private constructor(handler: RequestHandler, limits: ClientLimits) {
    const keep = (fields: LogFields, message: string): void => {
      this.logged.push({ fields, message });
    };
    const log = { debug: keep, info: keep, warn: keep, error: keep };
    const world = {
      clock: { nowMs: () => this.#nowUs / 1000, monotonicUs: () => this.#nowUs },
      timers: this.#timers,
      log,
    };
    this.clients = new ClientRegistry(world, limits);
    const login = new Login(new User('default', new CommandCatalogue(new CommandTable([])), true));
    login.needsAuth = false;
    let lastId = 0;
    this.listener = new ClientListener(world, this.clients, { next: () => ++lastId }, limits, {
      // A stub is enough, because these tests never access the cluster.
      openSession: () =>
        Object.create(Session.prototype, {
          prefetcher: { value: { expect: () => undefined, fetch: () => undefined, fetchToRead: () => undefined } },
          prefetch: { value: () => 0 },
          storedDatabase: { value: () => 0 },
          swapReadTime: { value: () => 0 },
        }),
      openLogin: () => login,
      rejectionFor: () => undefined,
      dispatch: (connection, args) => handler(connection.replies.open(), args, connection),
      times: { observe: () => undefined },
    });
  }

  static async start(handler: RequestHandler, limits: Partial<ClientLimits> = {}): Promise<Loopback> {
    const loopback = new Loopback(handler, { ...LIMITS, ...limits });
    await loopback.listener.listen({ bind: ['127.0.0.1'], port: 0, backlog: 511 });
    return loopback;
  }

  /** Connects a client that records all data, and waits until the server has accepted or rejected it. */
  async connect(): Promise<TestClient> {
    const socket = net.connect({ host: '127.0.0.1', port: this.listener.port, allowHalfOpen: true });
    this.#opened.push(socket);
    const client = new TestClient(socket);
    const seen = this.clients.totals.connectionsAccepted + this.clients.totals.connectionsRefused;
    await until(() => this.clients.totals.connectionsAccepted + this.clients.totals.connectionsRefused > seen);
    return client;
  }

  /** Returns the server side of the most recent connection. */
  newest(): ClientConnection {
    const connection = [...this.clients].at(-1);
    if (connection === undefined) throw new Error('no client is connected');
    return connection;
  }

  /** Advances the clock and fires each periodic timer once. */
  advance(seconds: number): void {
    this.#nowUs += seconds * 1_000_000;
    for (const callback of [...this.#timers.periodic]) callback();
  }

  async stop(): Promise<void> {
    for (const socket of this.#opened) socket.destroy();
    await this.listener.close(GRACE_MS);
  }
}

/** A raw socket that records the data it receives. */
export class TestClient {
  readonly chunks: Buffer[] = [];
  receivedBytes = 0;
  isEnded = false;
  isClosed = false;

  constructor(readonly socket: net.Socket) {
    socket.on('data', (chunk: Buffer) => {
      this.chunks.push(chunk);
      this.receivedBytes += chunk.length;
    });
    socket.on('end', () => {
      this.isEnded = true;
      socket.end();
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.isClosed = true;
    });
  }

  get received(): string {
    return Buffer.concat(this.chunks).toString('latin1');
  }

  send(text: string): void {
    this.socket.write(text, 'latin1');
  }

  /** Waits for data, and throws unless everything received since connecting equals `expected`. */
  async receives(expected: string): Promise<void> {
    await until(
      () => this.receivedBytes >= expected.length,
      () => `received ${JSON.stringify(this.received.slice(-200))}`,
    );
    if (this.received !== expected) {
      throw new Error(`received ${JSON.stringify(this.received)}, expected ${JSON.stringify(expected)}`);
    }
  }
}

/** Polls `condition` once per event loop tick until it holds. Throws after the deadline. */
export async function until(condition: () => boolean, describe: () => string = () => ''): Promise<void> {
  const deadline = performance.now() + DEADLINE_MS;
  while (!condition()) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${condition}. ${describe()}`);
    await nextTick();
  }
}
