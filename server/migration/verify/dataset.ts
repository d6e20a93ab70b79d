/**
 * One side of a comparison: a single Redis or Valkey, all masters of a Redis Cluster, or a Cartwheel cluster.
 * Read-only.
 */

import { slotOf } from '../../../cluster/ring/slots.js';
import type { NodeAddress } from '../../client/connection-options.js';
import { type InfoFields, readInfo } from '../../client/info-text.js';
import type { NodeReply } from '../../client/node-client.js';
import type { ServerClock } from '../../types/comparison/key-reader.js';
import { SourceNodes } from '../from-redis/source-nodes.js';
import { isOnlyCopyDamaged, ONLY_COPY_DAMAGED } from '../import-export/export-watch.js';
import { type Argument, Connection } from './connection.js';
import { SCAN_COUNT } from './limits.js';

const UNKNOWN_COMMAND = /^ERR unknown command/;

export class Dataset {
  readonly isCartwheel: boolean;
  readonly clock: ServerClock;
  readonly #seed: Connection;
  readonly #info: InfoFields;
  readonly #timeoutMs: number;
  #servers: readonly Connection[];
  /** Only for a Redis Cluster. `owners` has the master's id and connection for each slot. */
  #cluster: { nodes: SourceNodes; ownerIds: string; owners: readonly Connection[] } | undefined;
  readonly #opened: Connection[];
  readonly #unknownCommands = new Set<Argument>();

  private constructor(seed: Connection, info: InfoFields, clock: ServerClock, timeoutMs: number) {
    this.isCartwheel = info.has('cartwheel_version');
    this.clock = clock;
    this.#seed = seed;
    this.#info = info;
    this.#timeoutMs = timeoutMs;
    this.#servers = [seed];
    this.#opened = [seed];
  }

  /** Rejects if a server is unreachable, or its keys may be stale or incomplete. */
  static async open(address: NodeAddress, timeoutMs: number): Promise<Dataset> {
    const seed = await Connection.open(address, timeoutMs);
    let dataset: Dataset | undefined;
    try {
      const sentMs = Date.now();
      const info = readInfo(String(await requestOrThrow(seed, 0, ['INFO'])));
      const nowMs = Date.now();
      const serverMs = Number(info.get('server_time_usec') ?? nowMs * 1000) / 1000;
      dataset = new Dataset(seed, info, { aheadMs: serverMs - nowMs, errorMs: nowMs - sentMs }, timeoutMs);
      if (dataset.isCartwheel) return dataset;
      if (info.get('cluster_enabled') === '1') await dataset.#openMasters(address);
      else assertLinked(seed, info);
      // Keeps the reads from changing which keys Redis evicts. Redis before 7.2 refuses it, which does not affect the
      // result.
      await Promise.all(dataset.#servers.map((server) => server.request(0, ['CLIENT', 'NO-TOUCH', 'ON'])));
      return dataset;
    } catch (error) {
      (dataset ?? seed).close();
      throw error;
    }
  }

  /** Whether both addresses lead to the same data, so that a comparison would prove nothing. */
  async isSameAs(other: Dataset): Promise<boolean> {
    const id = other.#info.get('run_id');
    if (id !== undefined && id === this.#info.get('run_id')) return true;
    if (!this.isCartwheel || !other.isCartwheel) return false;
    const otherId = String(await requestOrThrow(other.#seed, 0, ['CLUSTER', 'MYID']));
    return String(await requestOrThrow(this.#seed, 0, ['CLUSTER', 'NODES'])).includes(otherId);
  }

  /** The databases that may have keys. */
  async databases(): Promise<number[]> {
    const databases: number[] = [];
    if (this.isCartwheel) {
      // Cartwheel's INFO counts the keys of one node only, and DBSIZE is an estimate, so every database is listed.
      while (await this.#seed.hasDatabase(databases.length)) databases.push(databases.length);
      return databases;
    }
    for (const text of await this.requestAll(['INFO', 'keyspace'])) {
      for (const [, number] of String(text).matchAll(/^db(\d+):/gm)) databases.push(Number(number));
    }
    return databases;
  }

  /** Call it only while no other command is in flight. */
  hasDatabase(database: number): Promise<boolean> {
    return this.#servers[0].hasDatabase(database);
  }

  /** Yields every key that exists throughout the scan at least once, or rejects. */
  async *keys(database: number): AsyncGenerator<readonly Buffer[], void> {
    const options = ['COUNT', `${SCAN_COUNT}`, ...(this.isCartwheel ? ['SCOPE', 'cluster'] : [])];
    for (const server of this.#servers) {
      let cursor = '0';
      do {
        const [next, keys] = (await requestOrThrow(server, database, ['SCAN', cursor, ...options])) as [
          Buffer,
          Buffer[],
        ];
        cursor = String(next);
        yield keys;
      } while (cursor !== '0');
    }
    const call = (...words: readonly Argument[]): Promise<NodeReply> =>
      requestOrThrow(this.#seed, database, [...words]);
    if (this.isCartwheel && (await isOnlyCopyDamaged({ call }))) throw new Error(ONLY_COPY_DAMAGED);
  }

  serverOf(key: Buffer): Connection {
    return this.#cluster?.owners[slotOf(key)] ?? this.#seed;
  }

  /** Returns false once `detectUnsupported` has seen the server reject this command as unknown. */
  maySupport(command: Argument): boolean {
    return !this.#unknownCommands.has(command);
  }

  /** Returns whether the reply says that the server is too old for the command. */
  detectUnsupported(command: Argument, reply: NodeReply): boolean {
    const isUnknown = reply instanceof Error && UNKNOWN_COMMAND.test(reply.message);
    // The masters of a Redis Cluster may run different versions.
    if (isUnknown && this.#cluster === undefined) this.#unknownCommands.add(command);
    return isUnknown;
  }

  /**
   * Returns the reply of each master. Rejects on an error reply, except that `ifUnknown`, if given, replaces an
   * "unknown command" error.
   */
  requestAll(args: readonly Argument[], ifUnknown?: NodeReply): Promise<NodeReply[]> {
    return Promise.all(this.#servers.map((server) => requestOrThrow(server, 0, args, ifUnknown)));
  }

  /** One connection, or one per master of a Redis Cluster. */
  get servers(): readonly Connection[] {
    return this.#servers;
  }

  /** Rejects if the scans may have missed keys or read stale ones. Call it after the comparison. */
  async assertUnchanged(): Promise<void> {
    if (this.isCartwheel) return;
    if (this.#cluster === undefined) {
      assertLinked(this.#seed, readInfo(String(await requestOrThrow(this.#seed, 0, ['INFO', 'replication']))));
      return;
    }
    const { nodes, ownerIds } = this.#cluster;
    if (!(await nodes.poll())) throw new Error('no node of the Redis Cluster answers');
    if (nodes.layout.openSlots.size > 0 || nodes.layout.owners.join() !== ownerIds) {
      throw new Error('slots of the Redis Cluster moved during the comparison');
    }
  }

  close(): void {
    for (const connection of this.#opened) connection.close();
  }

  async #openMasters(address: NodeAddress): Promise<void> {
    const nodes = await withTimeout(this.#timeoutMs, this.#seed.name, SourceNodes.of(address));
    if (nodes === undefined) throw new Error(`${this.#seed.name} is no longer in cluster mode`);
    const { owners, openSlots } = nodes.layout;
    if (openSlots.size > 0) throw new Error('slots of the Redis Cluster are being moved: wait until that has finished');
    const masters = new Map<string | undefined, Connection>();
    for (const id of new Set(owners)) {
      if (id === undefined) throw new Error(`slot ${owners.indexOf(id)} of the Redis Cluster has no master`);
      const master = await Connection.open(nodes.addressOf(id), this.#timeoutMs);
      this.#opened.push(master);
      masters.set(id, master);
    }
    this.#servers = [...masters.values()];
    this.#cluster = { nodes, ownerIds: owners.join(), owners: owners.flatMap((id) => masters.get(id) ?? []) };
  }
}

async function requestOrThrow(
  server: Connection,
  database: number,
  args: readonly Argument[],
  ifUnknown?: NodeReply,
): Promise<NodeReply> {
  const reply = await server.request(database, args);
  if (!(reply instanceof Error)) return reply;
  if (ifUnknown !== undefined && UNKNOWN_COMMAND.test(reply.message)) return ifUnknown;
  throw server.commandError(args[0], reply);
}

function withTimeout<T>(timeoutMs: number, server: string, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`${server} has not replied for ${timeoutMs / 1000} s`)), timeoutMs);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

function assertLinked(server: Connection, info: InfoFields): void {
  if (info.get('role') !== 'slave' || info.get('master_link_status') === 'up') return;
  throw new Error(`${server.name} is a replica without a link to its master, so its keys may be stale`);
}
