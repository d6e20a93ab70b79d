/**
 * `cartwheel follow` and `REPLICAOF` with a cluster that has keys, special keyspaces or limits, and with a copy that
 * falls behind.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import type { Redis } from 'ioredis';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS, TestCluster, temporaryDir } from '../processes.js';
import {
  assertVerified,
  connect,
  connectEmptied,
  FollowRun,
  startProxy,
  startSource,
  untilCaughtUp,
  untilInfo,
} from './follow-fixtures.js';

const TOO_LONG = 'x'.repeat(1_100_000);
const NO_TMPDIR = { TMPDIR: join(import.meta.filename, 'missing') };

let cluster: TestCluster;
let port: number;

test.before(async () => {
  const keyspaces = ['--keyspace', 'cart: reconcile=siblings', '--keyspace', 'lock: strict=yes'];
  cluster = await TestCluster.start({ nodeCount: 1, args: ['--value-max-len', '1mb', ...keyspaces] });
  port = cluster.node(0).port;
});

test.after.always(() => cluster.close());

test.serial(
  'commands that arrive after their keys expired on the target give the same result as on the source',
  async (t) => {
    const ours = await connectEmptied(t, port);
    const source = await startSource(t);
    const proxy = await startProxy(t, source.port);
    const run = new FollowRun(t, proxy.url, port);
    await run.until(/nothing behind/);
    proxy.stall();
    const writes = source.client
      .multi()
      .set('count', 41)
      .hset('hash', 'a', 1)
      .sadd('set', 'a')
      .set('xx', 'old')
      .set('canary', 1);
    for (const key of ['count', 'hash', 'set', 'xx', 'canary']) writes.pexpire(key, 300);
    await writes.exec();
    const later = source.client.multi().incr('count').persist('count').hset('hash', 'b', 2).expire('hash', 1000);
    await later.sunionstore('union', 'set').exec();
    await source.client.set('xx', 'new', 'XX');
    await waitUntil(
      'the TTLs have passed',
      READY_MS,
      async () => (await source.client.exists('canary')) === 0 || 'not yet',
    );
    proxy.resume();
    t.is(await run.end(), 0, run.output);
    t.is(await ours.get('count'), await source.client.get('count'));
    await assertVerified(t, source.url, port);
  },
);

test.serial(
  'follow writes one value per key in sibling keyspaces, and replays writes that mix strict and ordinary keys',
  async (t) => {
    const ours = await connectEmptied(t, port);
    const { client: theirs, url } = await startSource(t);
    await ours.set('cart:old', 'ours');
    await theirs.mset('cart:old', 'theirs', 'cart:1', 'a', 'lock:n', 1);
    const run = new FollowRun(t, url, port, ['--merge']);
    await run.until(/nothing behind/);
    await theirs
      .pipeline()
      .set('cart:1', 'b')
      .set('cart:1', 'c')
      .incr('lock:n')
      .incr('n')
      .rpush('lock:list', 'a')
      .exec();
    await theirs.multi().incr('lock:n').incr('n').exec();
    await theirs.pipeline().set('from', 'renamed').set('cart:2', 'first').rename('from', 'cart:2').exec();
    t.is(await run.end(), 0, run.output);
    const siblingsOf = async (key: string) => ((await ours.call('GET', key, 'CONTEXT')) as unknown[])[1];
    t.deepEqual(await Promise.all(['cart:old', 'cart:1', 'cart:2'].map(siblingsOf)), [['theirs'], ['c'], ['renamed']]);
    await assertVerified(t, url, port);
  },
);

test.serial(
  "a merge keeps the cluster's own keys and libraries through a flush, a restart and a second copy",
  async (t) => {
    const ours = await connectEmptied(t, port);
    const { client: theirs, url } = await startSource(t);
    const env = { TMPDIR: temporaryDir() };
    t.teardown(() => removeDir(env.TMPDIR));
    await ours.mset('own', 'stays', 'orders', 100, 'later', 100);
    await Promise.all([loadLibrary(ours, 'own'), loadLibrary(theirs, 'flushed'), theirs.set('flushed', 1)]);
    const killed = new FollowRun(t, url, port, ['--merge'], env);
    await killed.until(/nothing behind/);
    await theirs.pipeline().incr('orders').set('temporary', 1).del('temporary', 'own').call('FUNCTION', 'FLUSH').exec();
    await loadLibrary(theirs, 'copied');
    await untilCaughtUp(ours, theirs);
    t.deepEqual(await ours.mget('own', 'orders'), ['stays', '1']);
    t.deepEqual(await librariesOf(ours), ['copied', 'own']);
    await killed.end('SIGKILL');

    const withoutList = new FollowRun(t, url, port, [], NO_TMPDIR);
    t.is(await withoutList.ended, 1);
    t.regex(withoutList.output, /the merge can't resume/);

    await theirs.pipeline().flushdb().incr('later').exec();
    const run = new FollowRun(t, url, port, [], env);
    await run.until(/nothing behind/);
    t.is(await run.end(), 0, run.output);
    t.deepEqual(await ours.mget('own', 'orders', 'flushed', 'later'), ['stays', null, null, '1']);
    t.deepEqual(await librariesOf(ours), ['copied', 'own']);
    t.deepEqual(readdirSync(env.TMPDIR), []);
  },
);

test.serial('refused keys are still reported after a restart, until the source overwrites them', async (t) => {
  const ours = await connectEmptied(t, port);
  const { client: theirs, url } = await startSource(t);
  await theirs.mset('snapshot', TOO_LONG, 'shrinks', TOO_LONG);
  const killed = new FollowRun(t, url, port, [], NO_TMPDIR);
  await killed.until(/not in sync: keys refused: 2/);
  await theirs.set('stream', TOO_LONG);
  await untilCaughtUp(ours, theirs);
  await killed.end('SIGKILL');

  const run = new FollowRun(t, url, port);
  await run.until(/not in sync: keys refused: 3/);
  await theirs.pipeline().append('snapshot', 'tail').set('shrinks', 'fits').exec();
  t.is(await run.end(), 1);
  t.regex(run.output, /follow: "snapshot" in database 0: .*value-max-len/);
  t.regex(run.output, /follow: "stream" in database 0: .*value-max-len/);
  t.regex(run.output, /^keys refused: 2$/m);
  t.deepEqual(await ours.mget('snapshot', 'shrinks'), [null, 'fits']);
  t.regex(await theirs.info('stats'), /^sync_full:1\r$/m);
});

test.serial('REPLICAOF names refused keys in INFO, and its link is down until there are none', async (t) => {
  const ours = await connectEmptied(t, port);
  const source = await startSource(t);
  await ours.set('own', 'stays');
  await source.client.set('big', TOO_LONG);
  await ours.call('REPLICAOF', '127.0.0.1', source.port, 'MERGE');
  await untilInfo(
    ours,
    /master_link_status:down.*refused_keys:1\r\nrefused_key0:"big" in database 0: .*value-max-len/s,
  );
  await source.client.pipeline().flushall().set('new', 1).exec();
  await untilInfo(ours, /master_link_status:up.*refused_keys:0/s);
  await untilCaughtUp(ours, source.client);
  t.deepEqual((await ours.keys('*')).sort(), ['new', 'own']);
  t.regex(cluster.node(0).logTail(), /keys refused: 1, such as .*big/);
});

test.serial('SIGTERM says that the cluster stays read-only', async (t) => {
  await connectEmptied(t, port);
  const run = new FollowRun(t, (await startSource(t)).url, port);
  await run.until(/nothing behind/);
  t.is(await run.end('SIGTERM'), 0);
  t.regex(run.output, /stays read-only.*REPLICAOF NO ONE/);
});

test.serial('a database that the cluster lacks ends the copy with an error', async (t) => {
  await connectEmptied(t, port);
  const { client: theirs, url } = await startSource(t, ['--databases', '100']);
  await theirs.set('key', 'value');
  const run = new FollowRun(t, url, port);
  await run.until(/nothing behind/);
  await theirs.move('key', 99);
  t.is(await run.ended, 1);
  t.regex(run.output, /database 99.*see the option databases/);
  t.regex(run.lastLine, /stays read-only.*REPLICAOF NO ONE/);
  await connectEmptied(t, port);
  const again = new FollowRun(t, url, port, ['--replace']);
  t.is(await again.ended, 1);
  t.regex(again.output, /database 99 of the source/);
});

function loadLibrary(client: Redis, name: string): Promise<unknown> {
  return client.call(
    'FUNCTION',
    'LOAD',
    `#!lua name=${name}\nredis.register_function('${name}', function() return 1 end)`,
  );
}

async function librariesOf(client: Redis): Promise<string[]> {
  return ((await client.call('FUNCTION', 'LIST')) as string[][]).map(([, name]) => name).sort();
}

test.serial('a cache evicts nothing while it follows, and returns to its limit afterwards', async (t) => {
  const cache = await TestCluster.start({
    nodeCount: 1,
    args: ['--maxmemory', '8mb', '--maxmemory-policy', 'allkeys-lru'],
  });
  t.teardown(() => cache.close());
  const [cachePort] = cache.ports;
  const { client: theirs, url } = await startSource(t);
  const run = new FollowRun(t, url, cachePort);
  await run.until(/nothing behind/);
  const keys = Array.from({ length: 250 }, (_, index) => `key:${index}`);
  for (const key of keys) await theirs.set(key, 'x'.repeat(50_000));
  // After an eviction, these would create keys that have only the suffix.
  for (const key of keys) await theirs.append(key, 'suffix');
  const ours = connect(t, cachePort);
  await untilCaughtUp(ours, theirs);
  await assertVerified(t, url, cachePort);
  t.is(await run.end(), 0, run.output);
  t.regex(run.output, /evicts what exceeds maxmemory after the cut-over/);
  await waitUntil('the cache evicts', READY_MS, async () => (await ours.dbsize()) < keys.length || 'not yet');
});

test.serial('a progress report of a stopped run gets the error text that released followers match', async (t) => {
  const ours = await connectEmptied(t, port);
  await t.throwsAsync(ours.call('DYNAMO', 'FOLLOW', 'NOTE', 'stopped-run', '{}'), { message: /any more/ });
});
