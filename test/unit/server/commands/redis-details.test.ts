/** Behaviour of Redis 8.8 that the recorded comparisons do not cover. */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../../scripts/harness/processes/wait.js';
import { LiveServer } from './live-server.js';

const DEADLINE_MS = 60_000;

async function open(t: ExecutionContext, options = {}) {
  const live = await LiveServer.start(options);
  const client = new Redis({ port: live.port });
  t.teardown(() => {
    client.disconnect();
    return live.stop();
  });
  return { live, client };
}

test('approximate trimming removes nodes of 100 entries or about 4 KB', async (t) => {
  const { client } = await open(t);
  // The lengths are those of Redis.
  for (const [bytes, length] of [
    [1, 50],
    [300, 16],
    [1_500, 6],
    [5_000, 5],
  ]) {
    const value = 'v'.repeat(bytes);
    for (let id = 1; id <= 250; id++) await client.xadd(`s${bytes}`, 'MAXLEN', '~', 5, id, 'body', value);
    t.is(await client.xlen(`s${bytes}`), length, `${bytes} bytes`);
  }
  t.is(await client.call('XTRIM', 's5000', 'MINID', '~', 250, 'LIMIT', 3), 3);
});

test('INCREX names a stored infinity', async (t) => {
  const { client } = await open(t);
  await client.set('level', 'inf');
  await t.throwsAsync(client.call('INCREX', 'level', 'BYFLOAT', 2.5), { message: 'ERR value cannot be Infinity' });
});

test('a subscriber gets the reply of its transaction or script before the message that it publishes', async (t) => {
  const client = await (await open(t)).live.connect();
  await client.ask('HELLO 3\r\nSUBSCRIBE news');
  for (const request of ['MULTI\r\nPUBLISH news rain\r\nEXEC', `EVAL "return redis.call('PUBLISH', 'news', 'rain')" 0`])
    t.regex(await client.ask(request), /:1\r\n>3\r\n.*rain\r\n$/s);
});

test('RESTORE … FREQ sets the access frequency', async (t) => {
  const { client } = await open(t, { maxmemoryPolicy: 'allkeys-lfu' });
  await client.set('string', 1);
  await client.hset('hash', 'f', 1);
  for (const key of ['string', 'hash']) {
    for (const options of [[], ['REPLACE']]) {
      const copy = `${key}${options.length}`;
      await client.call('RESTORE', copy, 0, await client.dumpBuffer(key), 'FREQ', 80, ...options);
      // The counter may rise with an access, and decays each minute.
      t.true(Math.abs(Number(await client.object('FREQ', copy)) - 80) <= 2, copy);
    }
  }
});

test('the slow log has the slow commands of a transaction instead of EXEC', async (t) => {
  const { client } = await open(t, { slowlogLogSlowerThan: 0 });
  await client.slowlog('RESET');
  await client.multi().set('a', 1).exec();
  const entries = (await client.slowlog('GET')) as [number, number, number, string[]][];
  t.deepEqual(
    entries.map(([, , , [name]]) => name.toLowerCase()),
    ['set', 'multi', 'slowlog'],
  );
});

test('lowering tracking-table-max-keys invalidates the excess keys', async (t) => {
  const { live, client } = await open(t);
  await client.client('TRACKING', 'ON');
  await client.mget(Array.from({ length: 12_000 }, (_, at) => `page:${at}`));
  await client.config('SET', 'tracking-table-max-keys', 1);
  await waitUntil('one key is tracked', DEADLINE_MS, () => live.server.tracking.keyCount === 1 || 'more are');
  t.pass();
});
