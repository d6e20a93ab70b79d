/**
 * Tests `cartwheel follow --to` from a single node, with data that Redis cannot hold and targets that fail or reject
 * writes.
 */
import { randomBytes } from 'node:crypto';
import test, { type ExecutionContext } from 'ava';
import type { Redis } from 'ioredis';
import { FaultyProxy } from '../../../scripts/harness/faulty-proxy.js';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { RedisProcess } from '../../commands/redis-process.js';
import { TestAuthority } from '../certificates.js';
import { TestCluster } from '../processes.js';
import { connect, eventually, FollowTo, InProcessCopy, library } from './follow-to-run.js';

const IN_SYNC = /nothing behind/;
const HOUR_MS = 3_600_000;

let cluster: TestCluster;
let port: number;

test.before(async () => {
  cluster = await TestCluster.start({
    nodeCount: 1,
    args: ['--keyspace', 'cart: reconcile=siblings', '--value-max-len', '2mb'],
  });
  port = cluster.node(0).port;
});
test.after.always(() => cluster.close());

/** Empties the node, and starts a Redis with these options. */
async function setUp(
  t: ExecutionContext,
  ...options: readonly string[]
): Promise<{ redis: RedisProcess; ours: Redis; theirs: Redis }> {
  const redis = await RedisProcess.start(options);
  t.teardown(() => redis.stop());
  const ours = connect(t, port);
  await Promise.all([ours.flushall(), ours.function('FLUSH')]);
  return { redis, ours, theirs: connect(t, redis.port) };
}

async function proxyTo(t: ExecutionContext, target: number): Promise<FaultyProxy> {
  const proxy = await FaultyProxy.start(target);
  t.teardown(() => proxy.close());
  return proxy;
}

async function libraryNames(client: Redis): Promise<readonly string[]> {
  return ((await client.function('LIST')) as string[][]).map(([, name = '']) => name).sort();
}

test.serial('a target that has keys or functions is only written to with --merge or --replace', async (t) => {
  const { redis, ours, theirs } = await setUp(t);
  await ours.mset('both', 'ours', 'only here', 'x');
  await theirs.function('LOAD', library('theirs'));
  await t.throwsAsync(new InProcessCopy(t, port, redis.port).stop(), { message: /the target has functions/ });
  await theirs.mset('both', 'theirs', 'only there', 'y');
  await t.throwsAsync(new InProcessCopy(t, port, redis.port).stop(), { message: /the target has keys/ });
  t.is(await theirs.get('both'), 'theirs');

  await ours.function('LOAD', library('deleted'));
  const merging = new InProcessCopy(t, port, redis.port, 'merge');
  await merging.waitForStatus(IN_SYNC);
  t.deepEqual(await libraryNames(theirs), ['deleted', 'theirs']);
  await ours.del('both', 'only there');
  await ours.function('DELETE', 'deleted');
  await ours.function('LOAD', library('added'));
  t.deepEqual(await merging.stop(), []);
  t.deepEqual((await theirs.keys('*')).sort(), ['only here', 'only there']);
  t.deepEqual(await libraryNames(theirs), ['added', 'theirs']);

  t.deepEqual(await new InProcessCopy(t, port, redis.port, 'replace').stop(), []);
  t.deepEqual(await theirs.keys('*'), ['only here']);
  t.deepEqual(await libraryNames(theirs), ['added']);
});

test.serial('--replace refuses a target that is the cluster itself', async (t) => {
  const ours = connect(t, port);
  await ours.set('kept', 1);
  await t.throwsAsync(new InProcessCopy(t, port, port, 'replace').stop(), { message: /same cluster/ });
  t.is(await ours.get('kept'), '1');
});

test.serial('keys that the target rejects or stores incompletely are listed, and the exit code is 1', async (t) => {
  const acl = ['--user', 'default', 'on', 'nopass', '~[^s]*', '+@all'];
  const { redis, ours, theirs } = await setUp(t, '--databases', '2', '--proto-max-bulk-len', '1mb', ...acl);
  await ours.mset('fine', 1, 'secret', 1, 'big', randomBytes(2 ** 20 + 1));
  await ours.call('ARSET', 'array', 0, 'x');
  await ours.call('HSETEX', 'hash', 'PX', HOUR_MS, 'FIELDS', 1, 'field', 'value');
  await connect(t, port, 5).set('far', 1);
  await ours.call('XADD', 'events', 'IDMP', 'producer', 'message', '*', 'field', 'value');
  for (const item of ['milk', 'eggs']) await ours.set('cart:1', item);
  const follow = new FollowTo(t, port, redis.port);
  await follow.waitForStatus(/^following: .*keys that differ: 7/m);
  await ours.set('fine', 2);
  t.is(await follow.stop(), 1);
  t.notRegex(follow.errorOutput + follow.output, /nothing behind|has all/);
  t.regex(follow.output, /^the copy is not exact; keys that differ: 7;/);
  for (const line of [
    /db 0 "secret": .*NOPERM/,
    /db 0 "big": .*at most 1048576/,
    /db 0 "array": it is an array/,
    /db 0 "hash": its fields have TTLs/,
    /db 0 "events": it has idempotency state/,
    /db 5 "far": .*out of range/,
    /db 0 "cart:1": it has several siblings/,
  ]) {
    t.regex(follow.errorOutput, line);
  }
  t.deepEqual(await theirs.mget('fine', 'cart:1'), ['2', 'eggs']);
});

test.serial(
  'a refused key is retried at the end, and an expired field is removed from a target without field TTLs',
  async (t) => {
    const { redis, ours, theirs } = await setUp(t);
    await theirs.acl('SETUSER', 'default', 'resetkeys', '~h*');
    await ours.set('refused', 1);
    await ours.hset('hash', 'stays', 1, 'expires', 1);
    const copy = new InProcessCopy(t, port, redis.port);
    await copy.waitForStatus(/^following.*keys that differ: 1/);
    await theirs.acl('SETUSER', 'default', 'allkeys');
    await ours.call('HPEXPIRE', 'hash', 300, 'FIELDS', 1, 'expires');
    await eventually('the field has expired', () => theirs.hkeys('hash'), ['stays']);
    t.deepEqual(await copy.stop(), []);
    t.is(await theirs.get('refused'), '1');
  },
);

test.serial('a target that is a replica is refused, also a writable one and one that is demoted later', async (t) => {
  const { redis, ours, theirs } = await setUp(t, '--replica-read-only', 'no');
  const master = await RedisProcess.start();
  t.teardown(() => master.stop());
  await ours.set('key', 1);
  const copy = new InProcessCopy(t, port, redis.port);
  await copy.waitForStatus(IN_SYNC);
  await theirs.replicaof('127.0.0.1', master.port);
  await copy.waitForStatus(/^no connection.*is a replica/);
  await t.throwsAsync(new InProcessCopy(t, port, redis.port, 'replace').stop(), { message: /is a replica/ });
  await ours.set('key', 2);
  await theirs.replicaof('NO', 'ONE');
  t.deepEqual(await copy.stop(), []);
  t.is(await theirs.get('key'), '2');
});

for (const [policy, message] of [
  ['noeviction', /the target refuses writes: OOM/],
  ['allkeys-lru', /has evicted \d+ keys|OOM/],
] as const) {
  test.serial(`the copy fails if the target reaches maxmemory with ${policy}`, async (t) => {
    const { redis, ours } = await setUp(t, '--maxmemory', '4mb', '--maxmemory-policy', policy);
    await Promise.all(Array.from({ length: 600 }, (_, at) => ours.set(`key:${at}`, Buffer.alloc(8000, at))));
    await t.throwsAsync(new InProcessCopy(t, port, redis.port).stop(), { message });
  });
}

test.serial('a target that another client flushes is filled again', async (t) => {
  const { redis, ours, theirs } = await setUp(t);
  await ours.set('key', 1);
  const copy = new InProcessCopy(t, port, redis.port);
  await copy.waitForStatus(IN_SYNC);
  await theirs.flushall();
  t.deepEqual(await copy.stop(), []);
  t.is(await theirs.get('key'), '1');
});

test.serial('evictions, SWAPDB and FLUSHDB on the source are applied to the target', async (t) => {
  const { redis, ours, theirs } = await setUp(t);
  const copy = new InProcessCopy(t, port, redis.port);
  await Promise.all(Array.from({ length: 200 }, (_, at) => ours.set(`key:${at}`, Buffer.alloc(60_000, at))));
  await eventually('all keys are copied', () => theirs.dbsize(), 200);
  const [, maxmemory = ''] = (await ours.config('GET', 'maxmemory')) as string[];
  await ours.config('SET', 'maxmemory-policy', 'allkeys-lru', 'maxmemory', '8mb');
  await ours.set('one more', 1);
  await eventually('evictions are copied', async () => (await theirs.dbsize()) < 150, true);
  await ours.config('SET', 'maxmemory-policy', 'noeviction', 'maxmemory', maxmemory);
  await ours.swapdb(0, 7);
  await eventually('the swap is copied', () => theirs.dbsize(), 0);
  await connect(t, port, 2).multi().set('flushed', 1).exec();
  await eventually('a new database is copied', () => connect(t, redis.port, 2).get('flushed'), '1');
  await connect(t, port, 2).flushdb();
  t.deepEqual(await copy.stop(), []);
  t.deepEqual((await connect(t, redis.port, 7).keys('*')).sort(), (await connect(t, port, 7).keys('*')).sort());
  t.notRegex(await theirs.info('keyspace'), /db2/);
});

test.serial(
  'a stalled source is not reported as in sync, and keys whose TTL was extended meanwhile are restored',
  async (t) => {
    const { redis, ours, theirs } = await setUp(t);
    const proxy = await proxyTo(t, port);
    await ours.set('renewed', 1);
    await ours.set('expires', 1);
    const copy = new InProcessCopy(t, proxy.port, redis.port);
    await copy.waitForStatus(IN_SYNC);
    proxy.stall();
    // Expire the key on the target, as if replication lagged by more than its TTL.
    await theirs.pexpire('renewed', 1);
    await ours.pexpire('renewed', HOUR_MS);
    await ours.pexpire('expires', 1);
    await copy.waitForStatus(/^waiting: no confirmation from the cluster/);
    const ended = copy.stop();
    proxy.resume();
    t.deepEqual(await ended, []);
    t.deepEqual(await theirs.keys('*'), ['renewed']);
    t.is(await theirs.pexpiretime('renewed'), await ours.pexpiretime('renewed'));
  },
);

for (const end of ['source', 'target'] as const) {
  test.serial(`Ctrl-C fails with the reason if the ${end} stalls`, async (t) => {
    const { redis } = await setUp(t);
    const proxy = await proxyTo(t, end === 'source' ? port : redis.port);
    const [from, to] = end === 'source' ? [proxy.port, redis.port] : [port, proxy.port];
    const copy = new InProcessCopy(t, from, to, undefined, { stalledMs: 200 });
    await copy.waitForStatus(IN_SYNC);
    proxy.stall();
    await t.throwsAsync(copy.stop(), { message: /^no progress for .* does not answer/ });
  });
}

test.serial('a target that dies is reported, and a second Ctrl-C aborts with the reason', async (t) => {
  const { redis } = await setUp(t);
  const follow = new FollowTo(t, port, redis.port);
  await follow.waitForStatus(IN_SYNC);
  await redis.stop();
  void follow.stop();
  await follow.waitForStatus(/^finishing.*no connection/m);
  t.not(await follow.stop(), 0);
  t.regex(follow.errorOutput, /the copy is incomplete/);
  t.is(follow.output, '');
});

test.serial('a write that was delayed on a lost connection does not overwrite a newer one', async (t) => {
  const { redis, ours, theirs } = await setUp(t);
  const delayed = await proxyTo(t, redis.port);
  const front = await proxyTo(t, delayed.port);
  const copy = new InProcessCopy(t, port, front.port);
  await copy.waitForStatus(IN_SYNC);
  await new Promise<void>((resolve) => {
    delayed.onRequest = (chunk) => {
      if (chunk.includes('old value')) resolve(delayed.stall());
    };
    void ours.set('key', 'old value');
  });
  front.targetPort = redis.port;
  front.cut();
  await ours.set('key', 'new value');
  await eventually('the new value is copied', () => theirs.get('key'), 'new value');
  delayed.resume();
  t.deepEqual(await copy.stop(), []);
  await eventually(
    'the connections of follow are closed',
    async () => /cartwheel/.test(`${await theirs.client('LIST')}`),
    false,
  );
  t.is(await theirs.get('key'), 'new value');
});

test.serial('the target may need its own CA, a client certificate, and a password with @ : / # %', async (t) => {
  const password = 'p@ss:w/o#r%d';
  const authority = await TestAuthority.make();
  t.teardown(() => authority.close());
  const [{ cert, key }, [tlsPort]] = await Promise.all([authority.issue('both'), freePorts(1)]);
  const tls = ['--tls-port', `${tlsPort}`, '--tls-cert-file', cert, '--tls-key-file', key];
  const { ours, theirs } = await setUp(t, ...tls, '--tls-ca-cert-file', authority.ca);
  await theirs.acl('SETUSER', 'mover', 'on', `>${password}`, '~*', '+@all');
  await ours.set('key', 1);
  const url = `rediss://mover:${encodeURIComponent(password)}@127.0.0.1:${tlsPort}`;
  const follow = new FollowTo(
    t,
    port,
    url,
    '--target-cacert',
    authority.ca,
    '--target-cert',
    cert,
    '--target-key',
    key,
  );
  await follow.waitForStatus(IN_SYNC);
  t.is(await follow.stop(), 0, follow.errorOutput);
  t.regex(follow.output, /^the target has all that was written/);
  t.is(await theirs.get('key'), '1');
});

test.serial('follow --to continues when the target Redis Cluster master dies and its replica takes over', async (t) => {
  const ours = connect(t, port);
  await ours.flushall();
  const busPorts = await freePorts(2);
  const [first, second] = await Promise.all(
    busPorts.map((busPort) =>
      RedisProcess.start([
        '--cluster-enabled',
        'yes',
        '--cluster-port',
        `${busPort}`,
        '--repl-diskless-sync-delay',
        '0',
      ]),
    ),
  );
  t.teardown(() => Promise.all([first.stop(), second.stop()]));
  const [master, replica] = [connect(t, first.port), connect(t, second.port)];
  await master.call('CLUSTER', 'ADDSLOTSRANGE', 0, 16_383);
  await replica.call('CLUSTER', 'MEET', '127.0.0.1', first.port, busPorts[0]);
  const id = await master.cluster('MYID');
  await eventually('the second Redis is a replica', () => replica.cluster('REPLICATE', id).catch(String), 'OK');
  await eventually('the master lists its replica', async () => /slave/.test(`${await master.cluster('NODES')}`), true);
  await ours.mset('before', 1, 'lost', 1);
  const copy = new InProcessCopy(t, port, first.port);
  await copy.waitForStatus(IN_SYNC);
  await eventually('the replica has the keys', () => replica.dbsize(), 2);
  await first.stop();
  await ours.set('after', 1);
  await ours.del('lost');
  await replica.call('CLUSTER', 'FAILOVER', 'TAKEOVER');
  t.deepEqual(await copy.stop(), []);
  t.deepEqual((await replica.keys('*')).sort(), ['after', 'before']);
});
