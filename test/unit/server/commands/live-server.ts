/** A complete server on 127.0.0.1 with an in-memory store, and a client that returns raw reply bytes. */

import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Membership } from '../../../../cluster/membership/membership.js';
import { StaticMembership } from '../../../../cluster/membership/static-membership.js';
import { ClusterNode } from '../../../../cluster/node.js';
import type { NodeOptions } from '../../../../cluster/options.js';
import type { Log } from '../../../../cluster/ports/log.js';
import { nodeClock } from '../../../../cluster/ports/node-clock.js';
import { nodeRandom } from '../../../../cluster/ports/node-random.js';
import { NodeTimers } from '../../../../cluster/ports/node-timers.js';
import type { Store } from '../../../../cluster/ports/store.js';
import { PageStore } from '../../../../cluster/storage/memory/page-store.js';
import { PEER_TIMEOUT_MS_MAX } from '../../../../cluster/wire/limits.js';
import { nodeTransport } from '../../../../cluster/wire/node-transport.js';
import { freePorts } from '../../../../scripts/harness/processes/ports.js';
import { pause } from '../../../../scripts/harness/processes/wait.js';
import type { Server } from '../../../../server/commands/server.js';
import { keyFunctions } from '../../../../server/commands/table.js';
import { completeConfig } from '../../../../server/config/config.js';
import { Settings } from '../../../../server/config/settings.js';
import { commandSetOf } from '../../../../server/datatypes/key-function.js';
import { nodeHost } from '../../../../server/monitoring/node/host.js';
import { LatencyRegistry } from '../../../../server/monitoring/node/latency-registry.js';
import { LatencySpikes } from '../../../../server/monitoring/node/latency-spikes.js';
import { FaultInjection } from '../../../../server/net/fault-injection/fault-injection.js';
import { TransportSecurity } from '../../../../server/net/tls/transport-security.js';
import { prepareServer } from '../../../../server/process/assemble-server.js';
import { settingsOfNode } from '../../../../server/process/node-options.js';
import { MemoryStore } from '../../../simulation/world/memory-store.js';

/** Guards against hangs. This is not a performance requirement. */
const DEADLINE_MS = 120_000;
const GRACE_MS = 100;
const POLL_MS = 10;
/** Generous, because requests can be slow when many processes share a core. */
const REQUEST_TIMEOUT_MS = 10_000;
const PARTITIONS = 64;
const CRLF = '\r\n';

const quiet = (): void => undefined;
const log: Log = { debug: quiet, info: quiet, warn: quiet, error: quiet };

type NodeOverrides = Pick<
  NodeOptions,
  'loadedBytesMax' | 'loadedElementsMax' | 'smallElementsMax' | 'freeHeapBytes' | 'site' | 'thresholds'
>;

export class LiveServer {
  shutdownRequests = 0;
  readonly #closers: (() => Promise<void> | void)[] = [];
  readonly #clients: RawClient[] = [];

  private constructor(
    readonly port: number,
    readonly server: Server,
  ) {}

  /** Starts a cluster of `count` servers on free ports, and waits until they can all reach each other. */
  static async startCluster(
    count: number,
    given: Readonly<Record<string, unknown>> = {},
    overrides: NodeOverrides = {},
  ): Promise<LiveServer[]> {
    const ports = await freePorts(2 * count);
    const members = Array.from({ length: count }, (_, k) => ({
      host: '127.0.0.1',
      port: ports[k] ?? 0,
      peerPort: ports[count + k] ?? 0,
    }));
    const starting = members.map((self) => {
      const membership = new StaticMembership(self, members, PARTITIONS);
      const { port, peerPort } = self;
      const timeouts = { requestTimeoutMs: REQUEST_TIMEOUT_MS, peerTimeoutMs: PEER_TIMEOUT_MS_MAX };
      const own = { port, peerPort, partitions: PARTITIONS, ...timeouts, ...given };
      return LiveServer.start(own, membership, undefined, overrides);
    });
    const cluster = await Promise.all(starting);
    for (const { server } of cluster) {
      const { node } = server;
      while (!node.membership.nodes().every(({ id }) => node.isReachable(id))) await pause(POLL_MS);
    }
    return cluster;
  }

  /**
   * Starts one server. `members` defaults to a single-node cluster and `stored` to an empty store. `overrides` sets
   * node options that the server does not offer.
   */
  static async start(
    given: Readonly<Record<string, unknown>> = {},
    members?: Membership,
    stored?: Store,
    overrides: NodeOverrides = {},
  ): Promise<LiveServer> {
    const timers = new NodeTimers();
    const latencies = new LatencyRegistry(timers);
    const world = { clock: nodeClock, timers, random: nodeRandom, transport: nodeTransport, latencies, log };
    // Only a save creates this directory.
    const dir = join(tmpdir(), `cartwheel-${randomUUID()}`);
    const config = { ...completeConfig({ port: 0, dir, ...given }), foreign: { ...(given.foreign as object) } };
    const alone = { host: '127.0.0.1', port: 1, peerPort: 2 };
    const membership = members ?? new StaticMembership(alone, [], config.partitions);
    const isDebugged = config.enableDebugCommand !== 'no';
    const faults = isDebugged ? new FaultInjection(timers, () => membership.members()) : undefined;
    const store = stored ?? (config.storage === 'memory' ? new PageStore(timers) : new MemoryStore(timers));
    const machine = { ...world, clock: faults?.clock(nodeClock) ?? nodeClock };
    const node = await ClusterNode.open(machine, faults?.store(store) ?? store, {
      membership,
      ...settingsOfNode(config),
      commands: commandSetOf(keyFunctions),
      ...overrides,
      secrets: () => ['a secret of this test'],
      listen: given.peerPort === undefined ? undefined : { host: '127.0.0.1', port: config.peerPort },
      background: { targetMs: 0, rateMin: config.backgroundRateMin, rateMax: config.backgroundRateMax },
    });
    node.replica.lifecycle.start();
    const settings = new Settings(config);
    const security = new TransportSecurity(world, settings);
    const { server, listener } = prepareServer({
      ...world,
      host: nodeHost(config.dir),
      settings,
      latency: latencies,
      spikes: new LatencySpikes(nodeClock, () => settings.config.latencyMonitorThreshold),
      security,
      faults,
      shutDown: () => {
        live.shutdownRequests++;
      },
    })(node);
    const port = await listener.listen({ bind: ['127.0.0.1'], port: config.port, backlog: 16 });
    const live = new LiveServer(port, server);
    live.#closers.push(
      () => server.saves.close(),
      () => listener.close(GRACE_MS),
      () => security.close(),
      () => server.close(),
      () => node.close(),
      () => latencies.close(),
      () => rmSync(dir, { recursive: true, force: true }),
    );
    return live;
  }

  async connect(): Promise<RawClient> {
    const client = await RawClient.connect(this.port);
    this.#clients.push(client);
    return client;
  }

  async stop(): Promise<void> {
    for (const client of this.#clients) client.close();
    for (const close of this.#closers) await close();
  }
}

/** Sends inline commands. Each is followed by an `ECHO` that marks the end of its reply, so replies need no parsing. */
export class RawClient {
  #received = '';
  /** The end of `#received`. Searching all of a long reply after each chunk would take quadratic time. */
  #unsearched = '';
  #isEnded = false;
  #marks = 0;
  #wake: () => void = () => undefined;

  private constructor(readonly socket: net.Socket) {
    socket.setEncoding('latin1');
    socket.on('data', (text: string) => {
      this.#received += text;
      this.#unsearched += text;
      this.#wake();
    });
    const ended = (): void => {
      this.#isEnded = true;
      this.#wake();
    };
    socket.on('end', ended);
    socket.on('close', ended);
    socket.on('error', ended);
  }

  static connect(port: number): Promise<RawClient> {
    return new Promise((resolve, reject) => {
      const socket = net.connect(port, '127.0.0.1');
      socket.once('error', reject);
      socket.once('connect', () => resolve(new RawClient(socket)));
    });
  }

  /** Sends an inline command and returns the raw reply as latin1. Rejects if the server closes the connection. */
  async ask(line: string): Promise<string> {
    const mark = `mark-${this.#marks++}`;
    this.socket.write(`${line}${CRLF}ECHO ${mark}${CRLF}`, 'latin1');
    const end = `$${mark.length}${CRLF}${mark}${CRLF}`;
    await this.#until(() => {
      if (this.#unsearched.includes(end) || this.#isEnded) return true;
      this.#unsearched = this.#unsearched.slice(-end.length);
      return false;
    });
    const at = this.#received.indexOf(end);
    if (at < 0) throw new Error(`no answer to '${line}' but: ${this.#received}`);
    const reply = this.#received.slice(0, at);
    this.#received = this.#received.slice(at + end.length);
    return reply;
  }

  /** Sends a command that makes the server close the connection, and returns everything received until then. */
  async askLast(line: string): Promise<string> {
    this.socket.write(line + CRLF, 'latin1');
    return this.ended();
  }

  /** Waits for the server to close the connection. */
  async ended(): Promise<string> {
    await this.#until(() => this.#isEnded);
    return this.#received;
  }

  close(): void {
    this.socket.destroy();
  }

  async #until(condition: () => boolean): Promise<void> {
    let isTimedOut = false;
    const deadline = setTimeout(() => {
      isTimedOut = true;
      this.#wake();
    }, DEADLINE_MS);
    while (!condition() && !isTimedOut) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    clearTimeout(deadline);
    if (!condition()) throw new Error(`no complete answer in ${DEADLINE_MS} ms, but: ${this.#received}`);
  }
}

/** A bulk string in RESP. */
export function bulk(text: string): string {
  return `$${text.length}${CRLF}${text}${CRLF}`;
}

/** An array of bulk strings in RESP. */
export function bulks(...texts: string[]): string {
  return `*${texts.length}${CRLF}${texts.map(bulk).join('')}`;
}
