/** What clients see of two sites that are linked over TCP. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { freePorts } from '../../../../scripts/harness/processes/ports.js';
import { waitUntil } from '../../../../scripts/harness/processes/wait.js';
import { LiveServer } from './live-server.js';

/** Only guards against a hang. */
const DEADLINE_MS = 120_000;

async function startSite(t: ExecutionContext, name: string) {
  const [port] = await freePorts(1);
  const address = { host: '127.0.0.1', port };
  const site = {
    name,
    address,
    listen: address,
    retainBytesMax: 2 ** 30,
    databaseCount: 16,
    isLinkedChannel: (channel: Buffer) => !channel.includes('local'),
    secrets: ['secret'],
    logBytesMax: 2 ** 20,
  };
  const live = await LiveServer.start({}, undefined, undefined, { site });
  t.teardown(() => live.stop());
  const { replica, sites } = live.server.node;
  assert(sites !== undefined);
  await replica.whenWarm();
  const connect = () => {
    const client = new Redis(live.port, { protocol: 2 });
    t.teardown(() => client.disconnect());
    return client;
  };
  const sent = async () => t.is(await sites.waitForSites(1, DEADLINE_MS), 1);
  return { address: site.address, sites, client: connect(), connect, sent };
}

async function startLinked(t: ExecutionContext) {
  const [a, b] = [await startSite(t, 'a'), await startSite(t, 'b')];
  t.like(await b.sites.add(a.address, false), [{ name: 'a' }, { name: 'b' }]);
  await Promise.all([a.sent(), b.sent()]);
  return [a, b];
}

test.serial("another site's writes abort EXEC, invalidate client caches and wake blocked clients", async (t) => {
  const [a, b] = await startLinked(t);
  const listener = b.connect();
  await b.client.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', await listener.client('ID'));
  await listener.subscribe('__redis__:invalidate');
  await b.client.get('key');
  await b.client.watch('key');
  const [invalidated, popped] = [once(listener, 'message'), b.connect().blpop('list', 0)];
  await waitUntil(
    'BLPOP blocks',
    DEADLINE_MS,
    async () => /blocked_clients:1/.test(await b.client.info()) || 'not yet',
  );
  await a.client.pipeline().set('key', 'value').rpush('list', 'job').exec();
  t.deepEqual(await invalidated, ['__redis__:invalidate', 'key']);
  t.deepEqual(await popped, ['list', 'job']);
  t.is(await b.client.multi().get('key').exec(), null);
});

test.serial(
  'a write outside its home gets READONLY and changes nothing, and FLUSHALL empties both sites',
  async (t) => {
    const [a, b] = await startLinked(t);
    t.is(await a.sites.moveHome('jobs:', 'a', false), undefined);
    await a.client.pipeline().rpush('jobs:list', 'x').rpush('free', 'y').exec();
    await a.sent();
    const script = "redis.call('DEL',KEYS[1]);redis.call('LPOP',KEYS[2])";
    for (const line of [
      'MSET other 1 jobs:key 2',
      'BLPOP jobs:list 0',
      'RENAME free jobs:key',
      'COPY free jobs:key',
      `EVAL ${script} 2 free jobs:list`,
    ]) {
      const [name, ...words] = line.split(' ');
      await t.throwsAsync(b.client.call(name, words), { message: /^READONLY jobs: is written at site a/ }, line);
    }
    t.deepEqual((await b.client.keys('*')).sort(), ['free', 'jobs:list']);
    await b.client.flushall();
    t.is(await a.client.dbsize(), 0);
  },
);

async function startWithDocuments(t: ExecutionContext) {
  const [a, b] = await startLinked(t);
  t.is(await a.sites.moveHome('doc:a:', 'a', false), undefined);
  await a.client.call('FT.CREATE', 'idx', 'SCHEMA', 't', 'TAG');
  for (const key of ['doc:1', 'doc:2', 'doc:a:1']) await a.client.hset(key, 't', 'x');
  await a.sent();
  return [a, b];
}

test.serial('FT.DROPINDEX DD deletes nothing if a document has its home at another site', async (t) => {
  const [a, b] = await startWithDocuments(t);
  const drop = () => b.client.call('FT.DROPINDEX', 'idx', 'DD');
  await t.throwsAsync(drop(), { message: /^READONLY doc:a: is written at site a/ });
  t.is(await b.client.dbsize(), 3);
  await a.client.set('doc:a:1', 'no document');
  await a.sent();
  t.is(await drop(), 'OK');
  t.deepEqual(await b.client.keys('*'), ['doc:a:1']);
});

test.serial('FT.DROPINDEX DD reports its deletions if a home moves after its check', async (t) => {
  const [, b] = await startWithDocuments(t);
  b.sites.writeRefusal = () => undefined;
  await t.throwsAsync(b.client.call('FT.DROPINDEX', 'idx', 'DD'), { message: /^INDOUBT doc:a: is written at site a/ });
  t.deepEqual(await b.client.call('FT._LIST'), ['idx']);
});
