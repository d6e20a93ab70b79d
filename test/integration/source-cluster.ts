/** A Redis Cluster that serves as a migration source, with helpers for writes, resharding and failover. */
import { Redis } from 'ioredis';
import { slotOf } from '../../cluster/ring/slots.js';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { RedisProcess } from '../commands/redis-process.js';
import { READY_MS } from './processes.js';

/** Hash tags. All keys with the same tag share a slot. */
export const TAGS = Array.from({ length: 12 }, (_, index) => `{tag ${index}}`);
const OPTIONS = [
  ...['--cluster-enabled', 'yes', '--repl-diskless-sync-delay', '0', '--repl-backlog-size', '100mb'],
  ...['--cluster-allow-replica-migration', 'no', '--repl-ping-replica-period', '3600'],
];
const FAILOVER_RETRY_MS = 10_000;
const REDIRECTION = /^(MOVED|ASK) \d+ .*:(\d+)$/;

interface SourceNode {
  readonly redis: RedisProcess;
  readonly client: Redis;
  readonly id: string;
  readonly busPort: number;
}

export class SourceCluster {
  masters: SourceNode[] = [];
  #nodes: SourceNode[] = [];
  #passes = 0;

  /** Starts the cluster with two masters. */
  async start(): Promise<void> {
    const [first, second] = [await this.addMaster(), await this.addMaster()];
    await first.client.call('CLUSTER', 'ADDSLOTSRANGE', 0, 8000);
    await second.client.call('CLUSTER', 'ADDSLOTSRANGE', 8001, 16383);
    await this.#untilAgreed();
  }

  async close(): Promise<void> {
    for (const { client } of this.#nodes) client.disconnect();
    await Promise.all(this.#nodes.map(({ redis }) => redis.stop()));
  }

  async addMaster(): Promise<SourceNode> {
    const node = await this.#add();
    this.masters.push(node);
    if (this.masters.length > 2) await this.#untilAgreed();
    return node;
  }

  async addReplica(master: SourceNode): Promise<SourceNode> {
    const node = await this.#add();
    await waitUntil(
      'CLUSTER REPLICATE succeeds',
      READY_MS,
      async () => (await node.client.call('CLUSTER', 'REPLICATE', master.id)) === 'OK' || 'refused',
    );
    await this.#untilReply(node, ['INFO', 'replication'], /master_link_status:up/);
    // A master votes only for a node that it knows to be a replica.
    for (const voter of this.masters)
      await this.#untilReply(voter, ['CLUSTER', 'NODES'], new RegExp(`${node.id} \\S+ slave`));
    return node;
  }

  /** Promotes a replica. Retries, because Redis aborts a manual failover after five seconds. */
  async failOver(replica: SourceNode): Promise<void> {
    // Masters do not vote for a replica with a stale config epoch, and the next election would be a minute later.
    await waitUntil('all nodes agree on the epochs', READY_MS, async () => {
      const views = await Promise.all(
        this.#nodes.map(async ({ client }) => epochsIn(String(await client.call('CLUSTER', 'NODES')))),
      );
      return new Set(views).size === 1 || views.join(' and ');
    });
    let requestedMs = Number.NEGATIVE_INFINITY;
    await waitUntil('the replica has taken over', READY_MS, async () => {
      const role = String(await replica.client.call('ROLE'));
      if (role.startsWith('master')) return true;
      if (performance.now() - requestedMs < FAILOVER_RETRY_MS) return role;
      requestedMs = performance.now();
      return String(await replica.client.call('CLUSTER', 'FAILOVER'));
    });
    await this.#untilMaster(replica);
  }

  /** Waits for the replica to catch up, kills its master, and promotes it. */
  async replace(master: SourceNode, replica: SourceNode): Promise<void> {
    const [offset] = /master_repl_offset:\d+/.exec(await master.client.info('replication')) ?? [''];
    await this.#untilReply(replica, ['INFO', 'replication'], new RegExp(offset));
    master.client.disconnect();
    await master.redis.stop();
    this.#nodes = this.#nodes.filter((node) => node !== master);
    await replica.client.call('CLUSTER', 'FAILOVER', 'TAKEOVER');
    await this.#untilMaster(replica);
  }

  async #untilMaster(replica: SourceNode): Promise<void> {
    await this.#untilReply(replica, ['ROLE'], /^master/);
    await this.#untilAgreed();
    const roles = await Promise.all(this.#nodes.map(({ client }) => client.call('ROLE')));
    this.masters = this.#nodes.filter((_, at) => String(roles[at]).startsWith('master'));
  }

  /** Migrates the slots of `tags`, with client writes between the batches of keys. */
  async moveSlots(tags: readonly string[], to: SourceNode): Promise<void> {
    for (const tag of tags) if ((await this.#ownerOf(tag)) !== to) await (await this.beginMove(tag, to))();
    await this.#untilAgreed();
  }

  /** Starts a slot migration. Returns a function that moves the keys and completes it. */
  async beginMove(tag: string, wanted?: SourceNode): Promise<() => Promise<void>> {
    const slot = slotOf(Buffer.from(tag));
    const from = await this.#ownerOf(tag);
    const to = wanted ?? this.masters.filter((master) => master !== from)[0];
    await to.client.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', from.id);
    await from.client.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', to.id);
    return async () => {
      for (;;) {
        const keys = await from.client.cluster('GETKEYSINSLOT', slot, 2);
        if (keys.length === 0) break;
        await this.write([tag]);
        await from.client.call('MIGRATE', '127.0.0.1', to.redis.port, '', 0, READY_MS, 'KEYS', ...keys);
      }
      for (const { client } of new Set([to, from, ...this.masters]))
        await client.call('CLUSTER', 'SETSLOT', slot, 'NODE', to.id);
    };
  }

  /** Writes with mostly non-idempotent commands, so that a replayed command shows in the data. */
  async write(tags: readonly string[] = TAGS): Promise<void> {
    const pass = `${++this.#passes}`;
    for (const tag of tags) {
      await this.#send('INCR', `count ${tag}`);
      await this.#send('RPUSH', `list ${tag}`, pass);
      await this.#send('APPEND', `text ${tag}`, pass);
      await this.#send('SET', `brief ${this.#passes % 3} ${tag}`, pass);
      await this.#send('DEL', `brief ${(this.#passes + 1) % 3} ${tag}`);
    }
  }

  /** Describes the first key that differs on `other`, or returns undefined if none does. */
  async differenceTo(other: Redis): Promise<string | undefined> {
    const holders = new Map<string, Redis>();
    for (const { client } of this.masters) for (const key of await client.keys('*')) holders.set(key, client);
    const valueAt = async (client: Redis, key: string) =>
      String(await (key.startsWith('list') ? client.lrange(key, 0, -1) : client.get(key)));
    for (const [key, client] of holders) {
      const [here, there] = await Promise.all([valueAt(client, key), valueAt(other, key)]);
      if (here !== there) return `${key} is ${there}, not ${here}`;
    }
    return (await other.keys('*')).find((key) => !holders.has(key));
  }

  async #send(name: string, ...words: readonly string[]): Promise<void> {
    let [{ client }] = this.masters;
    for (let isAsking = false; ;) {
      if (isAsking) await client.asking();
      const failure = await client.call(name, ...words).then(
        () => undefined,
        (error: Error) => error,
      );
      if (failure === undefined) return;
      const [, word, port] = REDIRECTION.exec(failure.message) ?? [];
      const next = this.#nodes.find(({ redis }) => redis.port === Number(port));
      if (next === undefined) throw failure;
      [client, isAsking] = [next.client, word === 'ASK'];
    }
  }

  async #ownerOf(tag: string): Promise<SourceNode> {
    const slot = slotOf(Buffer.from(tag));
    const ranges = await this.masters[0].client.cluster('SLOTS');
    const port = ranges.find(([first, last]) => first <= slot && slot <= last)?.[2][1];
    return this.masters.filter(({ redis }) => redis.port === port)[0];
  }

  async #add(): Promise<SourceNode> {
    const [busPort] = await freePorts(1);
    const redis = await RedisProcess.start([...OPTIONS, '--cluster-port', `${busPort}`]);
    const client = new Redis(redis.port, '127.0.0.1').on('error', () => undefined);
    const node = { redis, client, busPort, id: await client.cluster('MYID') };
    const others = [...this.#nodes];
    this.#nodes.push(node);
    for (const other of others) await client.call('CLUSTER', 'MEET', '127.0.0.1', other.redis.port, other.busPort);
    return node;
  }

  async #untilAgreed(): Promise<void> {
    for (const node of this.#nodes) {
      await this.#untilReply(node, ['CLUSTER', 'INFO'], /cluster_state:ok/);
      for (const { id } of this.#nodes) await this.#untilReply(node, ['CLUSTER', 'NODES'], new RegExp(`^${id}`, 'm'));
    }
    await waitUntil('all nodes agree on the slot owners', READY_MS, async () => {
      const views = await Promise.all(this.#nodes.map(({ client }) => client.cluster('SLOTS')));
      const texts = new Set(views.map((view) => view.map(([first, last, [, port]]) => [first, last, port]).join()));
      return texts.size === 1 || [...texts].join(' and ');
    });
  }

  #untilReply({ client }: SourceNode, [name, ...words]: readonly string[], wanted: RegExp): Promise<void> {
    return waitUntil(`the reply to ${name} matches ${wanted}`, READY_MS, async () => {
      const reply = String(await client.call(name, ...words));
      return wanted.test(reply) || reply;
    });
  }
}

/** The masters in a reply to `CLUSTER NODES`, each with its epoch. */
function epochsIn(nodes: string): string {
  const masters = nodes
    .split('\n')
    .map((line) => line.split(' '))
    .filter(([, , flags]) => flags?.includes('master'));
  return masters
    .map((fields) => `${fields[0]} ${fields[6]}`)
    .sort()
    .join();
}
