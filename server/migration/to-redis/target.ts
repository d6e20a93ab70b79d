/** The Redis or Valkey that gets the keys: one server, or all masters of a cluster. */

import { randomUUID } from 'node:crypto';
import { slotOf } from '../../../cluster/ring/slots.js';
import type { NodeAddress } from '../../client/connection-options.js';
import type { NodeClient, NodeReply } from '../../client/node-client.js';
import { withRetries } from '../../client/retry.js';
import { RDB_VERSION, type Words } from '../../datatypes/rdb/rdb-codec.js';
import type { Call } from '../import-export/search-indexes.js';
import { nameOf, nodesIn, type SlotMap, slotMapIn } from './cluster-nodes.js';
import { Connections } from './connections.js';
import { accepted, FatalCopyError, Refused } from './errors.js';
import type { Timeouts } from './limits.js';
import { divided, explainRefusal } from './module-values.js';
import { lossText, type SentValue, writingCommands } from './read-value.js';
import { bulkBytesMax } from './size-limit.js';
import { scan } from './source.js';
import { assertMaster, TargetWatch } from './target-watch.js';

const REDIRECTION = /^(MOVED|ASK) \d+ (.*):(\d+)$/;
const REDIRECTIONS_MAX = 16;
/** Errors that would affect every key. A `NOPERM` that does not mention a command affects only one key. */
const FATAL = /^(?:OOM |MISCONF |NOAUTH |NOPERM .*command)/;
/** Errors that mean the server is no longer a working master. */
const DEMOTED = /^(?:READONLY|MASTERDOWN|CLUSTERDOWN) /;
const NO_SUCH_DATABASE = /DB index is out of range|SELECT is not allowed/;
/** Client name prefix shared by all connections of this process. */
const CLIENT_PREFIX = `cartwheel-follow-${randomUUID()}-`;

export class RedisTarget {
  readonly #address: NodeAddress;
  readonly #clientName = CLIENT_PREFIX + randomUUID();
  readonly #connections: Connections;
  readonly #watch = new TargetWatch();
  /** Undefined if the target is a single server. */
  #slots: SlotMap | undefined;
  /** Fixed for the life of this object: a new master may lack writes and functions. */
  #masters: readonly NodeAddress[];
  #nodes: readonly NodeAddress[] = [];
  #hasFieldTtls = false;
  #rdbVersion: number = RDB_VERSION.redis70;
  #valueBytesMax = Number.POSITIVE_INFINITY;

  private constructor(address: NodeAddress, timeouts: Timeouts) {
    this.#address = address;
    this.#masters = [address];
    this.#connections = new Connections(timeouts, this.#clientName);
  }

  /** Rejects if a master can't be reached, or the server is a replica. */
  static async open(address: NodeAddress, timeouts: Timeouts): Promise<RedisTarget> {
    const target = new RedisTarget(address, timeouts);
    try {
      await Promise.race([target.#connect(), target.lost]);
      return target;
    } catch (error) {
      target.close();
      throw error;
    }
  }

  /** Rejects when a connection is lost. The server may then have lost keys too. */
  get lost(): Promise<never> {
    return this.#connections.lost;
  }

  /** The nodes of a Redis Cluster. None for a single server. */
  get nodes(): readonly NodeAddress[] {
    return this.#nodes;
  }

  /** The newest RDB version that all masters accept in `RESTORE`. */
  get rdbVersion(): number {
    return this.#rdbVersion;
  }

  get hasFieldTtls(): boolean {
    return this.#hasFieldTtls;
  }

  /** The id of the server if it is a Cartwheel node. */
  async cartwheelId(): Promise<string | undefined> {
    const info = await (await this.#connections.to(this.#address, 0)).call('INFO', 'dynamo');
    return /^node_id:(\w+)/m.exec(String(info))?.[1];
  }

  /** Rejects if keys were lost since the first call, or the masters have changed. */
  async confirm(): Promise<void> {
    await this.#onMasters(async (client, master) => {
      const sections = await Promise.all(
        ['replication', 'stats', 'commandstats'].map((name) => withRetries(() => client.call('INFO', name))),
      );
      this.#watch.check(nameOf(master), sections.map(accepted).join('\n'));
    });
    if (this.#slots !== undefined) await this.#refreshSlots(await this.#connections.to(this.#address, 0));
  }

  /** The databases that have keys. */
  async databases(): Promise<readonly number[]> {
    const info = (await this.callMasters('INFO', 'keyspace')).join('\n');
    return [...new Set(Array.from(info.matchAll(/^db(\d+):keys=/gm), ([, db]) => Number(db)))];
  }

  /** Yields all keys, possibly with duplicates. */
  async *keys(): AsyncGenerator<{ readonly db: number; readonly names: readonly Buffer[] }, void> {
    for (const db of await this.databases()) {
      for (const master of this.#masters) {
        for await (const names of scan(await this.#connections.to(master, db))) yield { db, names };
      }
    }
  }

  async write(db: number, name: Buffer, sent: SentValue): Promise<string | undefined> {
    const { payload, chunks } = divided(name, sent.payload, this.#valueBytesMax);
    // Sending an oversized value would make the server close the connection.
    if (payload.length > this.#valueBytesMax) {
      throw new Refused(`it has ${sent.payload.length} bytes, and the target accepts at most ${this.#valueBytesMax}`);
    }
    try {
      for (const command of writingCommands(name, { ...sent, payload }, this.#hasFieldTtls))
        await this.#call(db, name, command);
      for (const command of chunks) await this.#call(db, name, command);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      // A partly written value would give wrong answers.
      if (payload !== sent.payload) await this.remove(db, name);
      throw new Refused(explainRefusal(error.message, payload));
    }
    return lossText(sent.losses.filter((loss) => loss !== 'field-ttls' || !this.#hasFieldTtls));
  }

  async remove(db: number, name: Buffer): Promise<void> {
    try {
      await this.#call(db, name, ['DEL', name]);
    } catch (error) {
      if (!(error instanceof Refused && NO_SUCH_DATABASE.test(error.message))) throw error;
    }
  }

  /** Runs a command on each master. Rejects if one refuses it. */
  callMasters(...words: Words): Promise<readonly NodeReply[]> {
    return this.#onMasters(async (client) => checked(await withRetries(() => client.call(...words))));
  }

  /** For each master, a function that runs a command and returns its errors as replies. */
  masterCalls(): Promise<readonly Call[]> {
    return this.#onMasters(
      async (client): Promise<Call> =>
        (...words) =>
          withRetries(() => client.call(...words)),
    );
  }

  close(): void {
    this.#connections.close();
  }

  async #connect(): Promise<void> {
    const client = await this.#connections.to(this.#address, 0);
    if (String(accepted(await client.call('INFO', 'cluster'))).includes('cluster_enabled:1')) {
      this.#slots = slotMapIn(accepted(await client.call('CLUSTER', 'SLOTS')), this.#address);
      this.#masters = this.#slots.masters;
      // CLUSTER SLOTS omits replicas that have received no write yet.
      this.#nodes = nodesIn(await client.call('CLUSTER', 'NODES'), this.#address).map(({ address }) => address);
      if (this.#masters.length === 0) throw new Error(`no master of the target ${nameOf(this.#address)} has slots`);
    }
    const known = await this.#onMasters(async (master, address) => {
      assertMaster(nameOf(address), String(accepted(await master.call('INFO', 'replication'))));
      await this.#killEarlierConnections(master);
      const bytesMax = await bulkBytesMax((...words) => master.call(...words));
      this.#valueBytesMax = Math.min(this.#valueBytesMax, bytesMax);
      return featuresOf(master);
    });
    this.#hasFieldTtls = known.every(({ hasFieldTtls }) => hasFieldTtls);
    this.#rdbVersion = Math.min(...known.map(({ rdbVersion }) => rdbVersion));
  }

  /**
   * Kills this process's earlier connections, so that a delayed write on one cannot overwrite a newer value. Hosted
   * servers may reject these commands.
   */
  async #killEarlierConnections(master: NodeClient): Promise<void> {
    const clients = String(await master.call('CLIENT', 'LIST'));
    for (const [, id = '', name = ''] of clients.matchAll(/^id=(\d+) .*? name=(\S+)/gm)) {
      if (name.startsWith(CLIENT_PREFIX) && name !== this.#clientName) await master.call('CLIENT', 'KILL', 'ID', id);
    }
  }

  /** Sends a command to the key's master, following `MOVED` and `ASK` redirects. */
  async #call(db: number, name: Buffer, words: Words): Promise<void> {
    let master = this.#slots?.bySlot[slotOf(name)] ?? this.#address;
    let isAsking = false;
    for (let tries = 0; ; tries++) {
      const client = await this.#connections.to(master, db);
      const reply = await withRetries(async () => {
        const [, reply] = await Promise.all([isAsking && client.call('ASKING'), client.call(...words)]);
        return reply;
      });
      const [, kind, host, port] = (reply instanceof Error && REDIRECTION.exec(reply.message)) || [];
      if (kind === undefined || tries === REDIRECTIONS_MAX) return void checked(reply);
      if (kind === 'MOVED') await this.#refreshSlots(client);
      isAsking = kind === 'ASK';
      master = { ...this.#address, host: host || this.#address.host, port: Number(port) };
    }
  }

  #onMasters<T>(use: (client: NodeClient, master: NodeAddress) => Promise<T>): Promise<T[]> {
    return Promise.all(this.#masters.map(async (master) => use(await this.#connections.to(master, 0), master)));
  }

  async #refreshSlots(client: NodeClient): Promise<void> {
    this.#slots = slotMapIn(accepted(await client.call('CLUSTER', 'SLOTS')), this.#address);
    const [before, now] = [this.#masters, this.#slots.masters].map((masters) => masters.map(nameOf).sort().join());
    if (before !== now) throw new Error('the masters of the target have changed');
  }
}

/** Detects features by probing for commands, because Valkey and Cartwheel report a nominal Redis version. */
async function featuresOf(master: NodeClient): Promise<{ hasFieldTtls: boolean; rdbVersion: number }> {
  const commands = accepted(await master.call('COMMAND', 'INFO', 'hpexpireat', 'xnack')) as readonly NodeReply[];
  const [hasFieldTtls = false, isRedis88] = commands.map(Array.isArray);
  // Valkey's RDB formats diverge from Redis's after Redis 7.2.
  const isValkey = /^valkey_version:/m.test(String(accepted(await master.call('INFO', 'server'))));
  if (isValkey || !hasFieldTtls) return { hasFieldTtls, rdbVersion: RDB_VERSION.redis70 };
  return { hasFieldTtls, rdbVersion: isRedis88 ? RDB_VERSION.redis88 : RDB_VERSION.redis74 };
}

/**
 * Throws `FatalCopyError` if no key can be written, `Refused` if this one can't, and another error if reconnecting may
 * help.
 */
function checked(reply: NodeReply): NodeReply {
  if (!(reply instanceof Error)) return reply;
  if (FATAL.test(reply.message)) throw new FatalCopyError(`the target refuses writes: ${reply.message}`);
  if (DEMOTED.test(reply.message)) throw new Error(`the target refuses writes: ${reply.message}`);
  throw new Refused(`the target refuses it: ${reply.message}`);
}
