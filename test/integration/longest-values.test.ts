/** Values of the default `value-max-len` survive each way in which data is copied. */
import { createCipheriv, createHash } from 'node:crypto';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { CATCH_UP_MS, READY_MS, TestCluster, waitUntilCaughtUp } from './processes.js';
import { addLink, cartwheel, startSite, untilLink } from './sites/site-fixtures.js';

const BYTES = 16 * 2 ** 20;
const TIMEOUT_MS = 600_000;
/** With quorums of one, a node that is left alone shows what it holds. */
const ARGS = '--partitions 16 --r 1 --w 1 --exchange-period-ms 2000 --transfer-settle-ms 3000'.split(' ');

/** Text that compresses little. */
function longest(seed: number): Buffer {
  const cipher = createCipheriv('aes-128-ctr', Buffer.alloc(16, seed), Buffer.alloc(16));
  return Buffer.from(cipher.update(Buffer.alloc((BYTES * 3) / 4)).toString('base64'));
}

const [A, B] = [1, 2].map(longest);
/** Without the optimising compiler, hashing a member of the full length takes seconds. */
const MEMBER = A.subarray(0, BYTES / 8);
const DOCUMENT = Buffer.from(A)
  .fill('"', 0, 1)
  .fill('"', BYTES - 1);

interface Kind {
  write(client: Redis, key: string): Promise<unknown>;
  read(client: Redis, key: string): Promise<unknown>;
  readonly values: readonly Buffer[];
}

const KINDS: Record<string, Kind> = {
  string: { write: (c, key) => c.set(key, A), read: (c, key) => c.getBuffer(key), values: [A] },
  hash: { write: (c, key) => c.hset(key, 'a', A, 'b', B), read: (c, key) => c.hvalsBuffer(key), values: [A, B] },
  list: { write: (c, key) => c.rpush(key, A), read: (c, key) => c.lrangeBuffer(key, 0, -1), values: [A] },
  set: { write: (c, key) => c.sadd(key, MEMBER), read: (c, key) => c.smembersBuffer(key), values: [MEMBER] },
  sorted: {
    write: (c, key) => c.zadd(key, 1, MEMBER),
    read: (c, key) => c.zrangeBuffer(key, '0', '-1'),
    values: [MEMBER],
  },
  stream: { write: (c, key) => c.xadd(key, '*', 'a', A), read: (c, key) => c.xrangeBuffer(key, '-', '+'), values: [A] },
  document: {
    write: (c, key) => c.call('JSON.SET', key, '$', DOCUMENT),
    read: (c, key) => c.callBuffer('JSON.GET', key),
    values: [DOCUMENT],
  },
  siblings: {
    async write(client, key) {
      const [token] = (await client.call('GET', key, 'CONTEXT')) as [string];
      for (const value of [A, B]) await client.call('SET', key, value, 'CONTEXT', token);
    },
    read: (c, key) => c.callBuffer('GET', key, 'CONTEXT'),
    values: [A, B],
  },
};

function connect(t: ExecutionContext, port: number): Redis {
  const client = new Redis({ port, retryStrategy: null }).on('error', () => undefined);
  t.teardown(() => client.disconnect());
  return client;
}

async function writeAll(t: ExecutionContext, port: number, keys = Object.keys(KINDS)): Promise<void> {
  const client = connect(t, port);
  for (const key of keys) await KINDS[key].write(client, key);
}

/** The digests of the long values in a reply. */
function digestsIn(reply: unknown): string {
  const values = [reply].flat(4).filter((part): part is Buffer => Buffer.isBuffer(part) && part.length > 1_000);
  return `${values.map((value) => createHash('sha1').update(value).digest('hex')).sort()}`;
}

async function untilComplete(t: ExecutionContext, port: number): Promise<void> {
  const client = connect(t, port);
  for (const [key, { read, values }] of Object.entries(KINDS)) {
    await waitUntil(`${key} is complete at ${port}`, READY_MS, async () => {
      const found = await read(client, key).then(digestsIn, String);
      return found === digestsIn(values) || `found '${found}'`;
    });
  }
  t.pass();
}

/** With W = 1 a node counts as caught up at once, but is ready only after it has synced with all others. */
async function untilRecovered({ ports }: TestCluster): Promise<void> {
  await waitUntilCaughtUp(ports);
  await waitUntil('the returned node is ready', CATCH_UP_MS, async () => {
    const info = String(await sendCommand(ports[2], 'INFO', 'everything'));
    return info.includes('readiness:ready') || `${/readiness.*/.exec(info)}`;
  });
}

async function start(t: ExecutionContext, args: readonly string[]): Promise<TestCluster> {
  t.timeout(TIMEOUT_MS);
  const cluster = await TestCluster.start({ args: [...ARGS, ...args] });
  t.teardown(() => cluster.close());
  return cluster;
}

for (const storage of ['rocksdb', 'memory']) {
  test.serial(`a node with storage ${storage} recovers the longest values that it has missed`, async (t) => {
    const cluster = await start(t, ['--storage', storage, '--maxmemory', '1gb', '--hint-window-ms', '1000']);
    await cluster.node(2).kill();
    await writeAll(t, cluster.node(0).port);
    await cluster.revive(2);
    await untilRecovered(cluster);
    await Promise.all([0, 1].map((index) => cluster.node(index).kill()));
    await untilComplete(t, cluster.node(2).port);
  });
}

test.serial('the longest values are handed off by fallbacks, and move with their partitions', async (t) => {
  const cluster = await start(t, ['--n', '2']);
  await cluster.node(2).kill();
  await writeAll(t, cluster.node(0).port);
  await cluster.revive(2);
  await untilRecovered(cluster);
  await cluster.leave(cluster.node(0));
  await cluster.node(0).kill();
  await untilComplete(t, cluster.node(1).port);
});

test.serial('the longest values reach a linked site, and are restored from its backup and its dump', async (t) => {
  t.timeout(TIMEOUT_MS);
  const [fra, nyc, restored] = await Promise.all(['fra', 'nyc', 'restored'].map((name) => startSite(t, name)));
  await writeAll(t, fra.port, ['string', 'list', 'sorted', 'siblings']);
  await addLink(nyc, fra.linkPort);
  await untilLink(nyc, /^live/);
  await writeAll(t, fra.port, ['hash', 'set', 'stream', 'document']);
  await untilComplete(t, nyc.port);
  const backup = join(nyc.dir, 'backup.rdb');
  const made = await cartwheel(nyc, 'backup', backup);
  t.is(made.code, 0, made.errorOutput);
  await connect(t, nyc.port).save();
  for (const file of [backup, join(nyc.dir, 'dump.rdb')]) {
    await sendCommand(restored.port, 'FLUSHALL');
    const imported = await cartwheel(restored, 'import', file);
    t.is(imported.code, 0, imported.errorOutput);
    await untilComplete(t, restored.port);
  }
});
