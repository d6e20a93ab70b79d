/**
 * Replays the commands of Redis Insight, redis-commander 0.9 and Grafana's Redis data source, taken from their source
 * code, and checks the parts of the replies that they rely on. The tools themselves are not run. The first two use
 * ioredis, like this test.
 */
import test, { type ExecutionContext } from 'ava';
import { Cluster, Redis } from 'ioredis';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { readInfo } from '../../../server/client/info-text.js';
import { READY_MS, TestCluster } from '../processes.js';

const HOST = '127.0.0.1';
const ELEMENTS = Array.from({ length: 1200 }, (_, at) => `element:${at}`).sort();
const STRINGS = Array.from({ length: 300 }, (_, at) => `key:${at}`);
const COLLECTIONS = ['hash', 'list', 'set', 'stream', 'zset'];
const KEYS = [...STRINGS, ...COLLECTIONS].sort();

// Each node counts keys locally, so use W=3 to get every key onto every node.
const cluster = await TestCluster.start({ args: ['--slowlog-log-slower-than', '0', '--w', '3'] });
const { port } = cluster.node(0);
const plain = new Redis(port, HOST);
test.after.always(async () => {
  plain.disconnect();
  await cluster.close();
});

test.before(async () => {
  await plain.mset(STRINGS.flatMap((key) => [key, 'value']));
  await plain.hset('hash', ...ELEMENTS.flatMap((name) => [name, '1']));
  await plain.rpush('list', ...ELEMENTS);
  await plain.sadd('set', ...ELEMENTS);
  await plain.zadd('zset', ...ELEMENTS.flatMap((name) => ['1', name]));
  await plain.xadd('stream', '1-1', 'field', 'value');
  await waitUntil('all keys are counted', READY_MS, async () => (await plain.dbsize()) === KEYS.length || 'not yet');
});

async function clusterClient(t: ExecutionContext, connectionName: string): Promise<Cluster> {
  const client = new Cluster([{ host: HOST, port }], { redisOptions: { connectionName } });
  t.teardown(() => client.disconnect());
  await client.ping();
  return client;
}

/** Redis Insight names each connection after its purpose. */
const insight = (use: string) => `redisinsight-${use}-658a47c1-0--1-1-1-`;

/** Runs a scan to completion. Like Redis Insight, it stores the cursor as a JavaScript number. */
async function scanAll(step: (cursor: string) => Promise<unknown>): Promise<string[]> {
  const found: string[] = [];
  let cursor = 0;
  do {
    const [next, some] = (await step(String(cursor))) as [string, string[]];
    if (String(Number(next)) !== next) throw new Error(`the cursor ${next} does not fit in a number`);
    cursor = Number(next);
    found.push(...some);
  } while (cursor !== 0);
  return found;
}

async function keysOfMasters(client: Cluster, ...options: string[]): Promise<string[]> {
  const ofEach = client
    .nodes('master')
    .map((node) => scanAll((cursor) => node.call('SCAN', cursor, 'MATCH', '*', 'COUNT', '50', ...options)));
  return (await Promise.all(ofEach)).flat().sort();
}

const sumOf = (counts: readonly number[]) => counts.reduce((sum, count) => sum + count, 0);

function mapOf(reply: unknown): ReadonlyMap<unknown, unknown> {
  const list = reply as unknown[];
  return new Map(list.flatMap((name, at) => (at % 2 === 0 ? [[name, list[at + 1]] as const] : [])));
}

test.serial('Redis Insight finds a cluster without sentinels, and with JSON', async (t) => {
  await t.throwsAsync(plain.call('SENTINEL', 'MASTERS'));
  t.is(readInfo(await plain.cluster('INFO')).get('cluster_state'), 'ok');
  t.like(await plain.module('LIST'), [
    ['name', 'ReJSON'],
    ['name', 'bf'],
    ['name', 'search'],
  ]);
  t.deepEqual(await plain.config('GET', 'databases'), ['databases', '16']);
  t.deepEqual(await plain.config('GET', 'io-threads'), ['io-threads', '1']);
});

test.serial('Redis Insight counts and lists each key once, and its CLI sees all keys through any node', async (t) => {
  for (const use of ['browser', 'common']) {
    const client = await clusterClient(t, insight(use));
    t.is(sumOf(await Promise.all(client.nodes('master').map((node) => node.dbsize()))), KEYS.length);
    t.deepEqual(await keysOfMasters(client), KEYS);
    t.deepEqual(await keysOfMasters(client, 'TYPE', 'zset'), ['zset']);
  }
  t.is(await (await clusterClient(t, insight('cli'))).dbsize(), KEYS.length);
});

test.serial('Redis Insight in standalone mode sees all keys with scan-scope cluster', async (t) => {
  const client = new Redis(port, HOST, { connectionName: insight('browser') });
  t.teardown(() => client.disconnect());
  await plain.config('SET', 'scan-scope', 'cluster');
  t.deepEqual((await scanAll((cursor) => client.scan(cursor, 'COUNT', 50))).sort(), KEYS);
  await plain.config('SET', 'scan-scope', 'auto');
});

test.serial('Redis Insight gets type, size and time to live of a key, and pages through its elements', async (t) => {
  const client = await clusterClient(t, insight('browser'));
  for (const key of ['key:1', ...COLLECTIONS]) {
    const replies = await client.pipeline().ttl(key).memory('USAGE', key, 'SAMPLES', 0).type(key).exec();
    const [ttl, bytes, type] = replies?.map(([error, reply]) => error ?? reply) ?? [];
    t.deepEqual([ttl, typeof bytes === 'number' && bytes > 0, type], [-1, true, key === 'key:1' ? 'string' : key]);
  }
  for (const [command, key] of Object.entries({ HSCAN: 'hash', SSCAN: 'set', ZSCAN: 'zset' })) {
    const found = await scanAll((cursor) => client.call(command, key, cursor, 'MATCH', '*', 'COUNT', 500));
    t.deepEqual(found.filter((text) => text !== '1').sort(), ELEMENTS);
  }
  // Redis Insight sends HTTL to servers that report version 7.3 or later.
  t.deepEqual(await client.call('HTTL', 'hash', 'FIELDS', 1, 'element:1'), [-1]);
});

test.serial('Redis Insight shows each node with its slots, statistics and slow log', async (t) => {
  const client = await clusterClient(t, insight('common'));
  // Redis Insight keeps only one shard per master.
  const slotsOfPort = new Map<unknown, number>();
  for (const shard of ((await client.call('CLUSTER', 'SHARDS')) as unknown[]).map(mapOf)) {
    const master = (shard.get('nodes') as unknown[]).map(mapOf).find((node) => node.get('role') === 'master');
    t.deepEqual([master?.get('endpoint'), master?.get('health')], [HOST, 'online']);
    const slots = (shard.get('slots') as number[]).map((slot, at) => (at % 2 === 0 ? -slot : slot + 1));
    slotsOfPort.set(master?.get('port'), sumOf(slots));
  }
  t.deepEqual([...slotsOfPort.keys()].sort(), cluster.ports.sort());
  t.is(sumOf([...slotsOfPort.values()]), 16_384);
  const statFields = `used_memory used_cpu_sys used_cpu_user uptime_in_seconds connected_clients master_repl_offset
    instantaneous_ops_per_sec instantaneous_input_kbps instantaneous_output_kbps keyspace_hits keyspace_misses
    total_connections_received total_commands_processed number_of_cached_scripts`.split(/\s+/);
  for (const node of client.nodes()) {
    const info = readInfo(await node.info());
    for (const field of statFields) t.regex(info.get(field) ?? '', /^[\d.]+$/, field);
    const [entry] = (await node.slowlog('GET', 50)) as unknown[][];
    t.deepEqual(
      entry?.map((part) => typeof part),
      ['number', 'number', 'number', 'object', 'string', 'string'],
    );
  }
  const options = mapOf(await client.config('GET', 'slowlog*'));
  t.deepEqual([options.get('slowlog-log-slower-than'), options.get('slowlog-max-len')], ['0', '128']);
});

test.serial(
  'redis-commander shows each key once in its tree, and finds all keys of a prefix to export or delete',
  async (t) => {
    t.regex(await plain.info('cluster'), /cluster_enabled:1/);
    const client = await clusterClient(t, 'redis-commander');
    t.deepEqual(await keysOfMasters(client), KEYS);
    // Export and delete send KEYS to one arbitrary node.
    t.deepEqual((await client.keys('key:*')).sort(), STRINGS.toSorted());
  },
);

test.serial('redis-commander can tell which commands are read-only', async (t) => {
  const commands = (await plain.call('COMMAND')) as [name: string, arity: number, flags: string[]][];
  const reading = commands.filter(([, , flags]) => flags.includes('readonly')).map(([name]) => name);
  t.deepEqual([reading.includes('hgetall'), reading.includes('set')], [true, false]);
});

test.serial("Grafana's data source gets the same CLIENT LIST columns for every kind of client", async (t) => {
  const subscriber = new Redis(port, HOST, { connectionName: 'listener' });
  t.teardown(() => subscriber.disconnect());
  await subscriber.subscribe('news');
  // Grafana infers the columns and their types from the first line, and aborts the query on a line that differs.
  const shapes = String(await plain.client('LIST'))
    .trimEnd()
    .split('\n')
    .map((line) => line.replaceAll(/=(\S*)/g, (_, value: string) => (/^-?\d+$/.test(value) ? '=integer' : '=text')));
  t.true(shapes.length > 1);
  t.is(new Set(shapes).size, 1, shapes.join('\n'));
});

test.serial("Grafana's data source finds statistics at the expected positions in replies", async (t) => {
  const lines = async (...words: [string, string]) =>
    String(await plain.call(...words))
      .trimEnd()
      .split(/\r?\n/);
  for (const line of (await lines('INFO', 'commandstats')).slice(1)) {
    t.regex(line, /^cmdstat_[^:]+:calls=\d+,usec=\d+,usec_per_call=[\d.]+,/);
  }
  for (const line of await lines('CLUSTER', 'NODES')) t.regex(line, /^\w{40} \S+ \S+ - \d+ \d+ \d+ connected \d/);
  const stream = mapOf(await plain.xinfo('STREAM', 'stream'));
  t.deepEqual([stream.get('length'), stream.get('last-entry')], [1, ['1-1', ['field', 'value']]]);
});

test.serial("Grafana's data source gets type and size of all keys through one node", async (t) => {
  const client = new Redis(port, HOST);
  t.teardown(() => client.disconnect());
  const keys = await scanAll((cursor) => client.scan(cursor, 'MATCH', '*', 'COUNT', 100));
  t.deepEqual(keys.sort(), KEYS);
  const types = await client.pipeline(keys.map((key) => ['type', key])).exec();
  const sizes = await client.pipeline(keys.map((key) => ['memory', 'USAGE', key, 'SAMPLES', '5'])).exec();
  t.deepEqual([...new Set(types?.map(([, type]) => type))].sort(), ['string', ...COLLECTIONS].sort());
  t.true(sizes?.every(([, bytes]) => Number.isInteger(bytes)));
});
