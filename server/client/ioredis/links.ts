/** The connections to further nodes. Each is a plain ioredis client that never reconnects. */
import { isIPv4 } from 'node:net';
import type { Redis, RedisOptions } from 'ioredis';
import { expectClosingNotice } from './closing-notice.js';
import { COMMANDS_BEFORE_LINK, RELINK_MS_MAX, RELINK_MS_MIN } from './limits.js';
import type { Loss } from './lost-requests.js';
import { Lane } from './request.js';
import { type NodeAddress, parseRoutes, type RoutesReply } from './routes.js';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export class Connection extends Lane {
  /** The pipeline of the last command that was sent. */
  sentPipeline: object | undefined = undefined;
  pipelineIndex = 0;
  /** The version of RESP that a link was verified with. `HELLO` and `RESET` change only that of the home. */
  protocol = 0;
  isUsed = false;
  hasWritten = false;
  avoidedUntilMs = 0;
  /** Copies of `WAIT` in flight. */
  waits = 0;
  /** For the watchdog. Every reply resets it. */
  silentTicks = 0;

  constructor(
    readonly client: Redis,
    public endpoint: Endpoint,
  ) {
    super();
  }
}

interface Link {
  readonly id: string;
  readonly db: number;
  connection: Connection | undefined;
  /** Whether the connection is ready, and has reached the right node. */
  isVerified: boolean;
  wanted: number;
  retryAtMs: number;
  delayMs: number;
}

/** Options that belong to the application's client only. */
export const LINK_OPTIONS = {
  retryStrategy: null,
  reconnectOnError: null,
  lazyConnect: false,
  enableOfflineQueue: true,
  enableReadyCheck: false,
  enableAutoPipelining: false,
  // BullMQ counts its workers by the names of connections.
  connectionName: undefined,
} satisfies RedisOptions;

export class Links {
  /** The IP address of the home connection, as of the last routes. */
  homeAddress = '';
  /** By database and node id. A link never changes its database, so no command can run in the wrong one. */
  readonly #links = new Map<number, Map<string, Link>>();
  #spares = 0;

  /** `onLost` is called before ioredis rejects the commands of a link that has closed. */
  constructor(
    private readonly Plain: typeof Redis,
    private readonly home: Redis,
    private readonly onLost: (connection: Connection, loss: Loss) => void,
  ) {}

  /** HOT PATH. The connection to the node, if it is ready. Otherwise one may be opened for later commands. */
  to(node: NodeAddress, routes: RoutesReply): Connection | undefined {
    const link = this.#linkTo(node, routes.db);
    const { connection } = link;
    if (link.isVerified)
      return connection?.client.stream.writable && connection.protocol === routes.protocol ? connection : undefined;
    if (++link.wanted >= COMMANDS_BEFORE_LINK) this.#open(link, node, routes);
    return undefined;
  }

  ready(): Connection[] {
    return this.#all().flatMap(({ connection, isVerified }) => (isVerified && connection) || []);
  }

  /** Looks for a node that could become the home. Each call tries the next one. */
  openSpare(routes: RoutesReply): void {
    const others = routes.nodes.filter(({ id }) => id !== routes.id);
    if (others.length === 0 || this.ready().length > 0) return;
    this.#spares ||= 1 + Math.floor(Math.random() * others.length);
    const node = others[this.#spares++ % others.length];
    this.#open(this.#linkTo(node, routes.db), node, routes);
  }

  /** Closes the idle links to the home node and to former members, and spares that were not needed. */
  prune({ id: homeId, nodes }: RoutesReply): void {
    for (const link of this.#all()) {
      const { id, db, connection, wanted } = link;
      const isNeeded = wanted >= COMMANDS_BEFORE_LINK || connection === undefined || connection.isUsed;
      if (isNeeded && id !== homeId && nodes.some((node) => node.id === id)) continue;
      if (connection !== undefined && connection.requests.length + connection.waits > 0) continue;
      this.#links.get(db)?.delete(id);
      close(link);
    }
  }

  /** Commands in flight still get their replies, as after ioredis's `disconnect`. */
  closeAll(): void {
    for (const link of this.#all()) close(link);
    this.#links.clear();
  }

  #all(): Link[] {
    return [...this.#links.values()].flatMap((links) => [...links.values()]);
  }

  #linkTo({ id }: NodeAddress, db: number): Link {
    const known = this.#links.get(db)?.get(id);
    if (known !== undefined) return known;
    const link = { id, db, connection: undefined, isVerified: false, wanted: 0, retryAtMs: 0, delayMs: RELINK_MS_MIN };
    this.#links.set(db, (this.#links.get(db) ?? new Map()).set(id, link));
    return link;
  }

  #open(link: Link, node: NodeAddress, routes: RoutesReply): void {
    if (link.connection !== undefined || performance.now() < link.retryAtMs) return;
    const endpoint = this.#endpointOf(node);
    if (endpoint === undefined) {
      link.retryAtMs = performance.now() + RELINK_MS_MAX;
      return;
    }
    const client = new this.Plain({ ...this.home.options, ...LINK_OPTIONS, ...endpoint, db: link.db });
    const connection = new Connection(client, endpoint);
    link.connection = connection;
    const end = (loss: Loss): void => {
      if (link.connection !== connection) return;
      Object.assign(link, { connection: undefined, isVerified: false, wanted: 0 });
      link.retryAtMs = performance.now() + link.delayMs;
      link.delayMs = Math.min(2 * link.delayMs, RELINK_MS_MAX);
      this.onLost(connection, loss);
      client.stream?.destroy();
    };
    const onClosed = (): void => end('closed');
    const token = expectClosingNotice(client, () => end('dismissed'));
    client.on('error', () => client.stream?.destroy()).on('end', onClosed);
    const verify = (text: unknown): void => {
      // Behind NAT or a tunnel, the announced address can belong to another server.
      const { id, db, user, protocol } = parseRoutes(text)?.reply ?? {};
      const isSame = id === link.id && db === link.db && user === routes.user && protocol === routes.protocol;
      if (link.connection !== connection || !isSame) {
        client.stream?.destroy();
        return;
      }
      connection.protocol = routes.protocol;
      link.isVerified = true;
      link.delayMs = RELINK_MS_MIN;
      client.stream.prependOnceListener('close', onClosed);
      // The home keeps the process alive, unless the application has called `stream.unref()`.
      client.stream.unref();
    };
    client.call('dynamo', 'routes', 'link', token).then(verify, verify);
  }

  #endpointOf(node: NodeAddress): Endpoint | undefined {
    const { natMap } = this.home.options;
    const name = `${node.host}:${node.port}`;
    const mapped = typeof natMap === 'function' ? natMap(name) : natMap?.[name];
    if (mapped) return { host: mapped.host, port: mapped.port };
    // A remote node's loopback address is another server here, which must not get the password.
    const isForeign = isLoopback(node.host) && !isLoopback(this.homeAddress);
    return isForeign || node.host === '' || node.port === 0 ? undefined : { host: node.host, port: node.port };
  }
}

function close({ connection, isVerified }: Link): void {
  connection?.client.disconnect();
  if (!isVerified) connection?.client.stream?.destroy();
}

function isLoopback(host: string): boolean {
  const address = host.replace(/^::ffff:/, '');
  return isIPv4(address) ? address.startsWith('127.') : address === '::1' || address === 'localhost';
}
