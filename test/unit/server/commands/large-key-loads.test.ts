/** Counts the rows that commands read of large collections that are not loaded, or that compete for memory. */

import { randomBytes } from 'node:crypto';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { actorBytes } from '../../../../cluster/versioning/actor.js';
import { encodeReplacing } from '../../../../cluster/versioning/encoded.js';
import { COUNTERS_PER_MS } from '../../../../cluster/versioning/hybrid-clock.js';
import { stagingActor } from '../../../../cluster/versioning/staged-rows.js';
import { LiveServer } from './live-server.js';

const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

async function start(t: ExecutionContext, loadedBytesMin: number) {
  const live = await LiveServer.start({}, undefined, undefined, {
    smallElementsMax: 8,
    thresholds: { loadedBytesMin, loadedShare: 0 },
  });
  const client = new Redis(live.port);
  t.teardown(() => {
    client.disconnect();
    return live.stop();
  });
  const { elements } = live.server.node.replica;
  const read = elements.read.bind(elements);
  const counted = { rows: 0 };
  elements.read = async (...args) => {
    const rows = await read(...args);
    counted.rows += rows.length;
    return rows;
  };
  return { client, counted, node: live.server.node };
}

test('a script can scan a hash that exceeds the cache in more steps than it may be rerun', async (t) => {
  const { client } = await start(t, 100_000);
  for (const part of numbers(5))
    await client.hset(
      'h',
      numbers(500).flatMap((at) => [`${part}:${at}`, 'v'.repeat(100)]),
    );
  const script = `local cursor, count = '0', 0
    repeat local page = redis.call('hscan', KEYS[1], cursor, 'COUNT', 2, 'NOVALUES') cursor = page[1]
      count = count + #page[2]
    until cursor == '0' return count`;
  t.is(await client.eval(script, 1, 'h'), 2_500);
});

test('sorted sets that would keep evicting each other stay loaded, up to a second budget', async (t) => {
  const { client, counted } = await start(t, 1_000_000);
  const rowsPerRound = async (keys: number): Promise<number> => {
    for (const key of numbers(keys))
      await client.zadd(`z${key}`, ...numbers(200).flatMap((at) => [at, `${at}`.padEnd(1_000)]));
    for (const _round of numbers(4)) {
      counted.rows = 0;
      for (const key of numbers(keys)) await client.zrange(`z${key}`, '0', '0');
    }
    return counted.rows;
  };
  t.is(await rowsPerRound(7), 0);
  t.true((await rowsPerRound(30)) > 0);
});

test('LINDEX in the middle of a list of long pushes passes each row once', async (t) => {
  const { client, counted } = await start(t, 100_000);
  for (const part of numbers(40))
    await client.rpush('l', ...numbers(500).map((at) => `${500 * part + at}`.padEnd(150)));
  for (const index of [7_123, 14_567]) {
    counted.rows = 0;
    t.is(Number(await client.lindex('l', index)), index);
    t.true(counted.rows < 2_000, `${counted.rows} of about 2,000 rows`);
  }
});

test('a hash with the rows of an interrupted conversion is counted exactly, without being loaded', async (t) => {
  const { client, counted, node } = await start(t, 100_000);
  for (const part of numbers(4))
    await client.hset(
      'h',
      numbers(500).flatMap((at) => [500 * part + at, 'v'.repeat(100)]),
    );
  const keys = node.openSession();
  const owner = keys.addressOf(keys.storedDatabase(0), Buffer.from('h'));
  const actor = actorBytes(stagingActor('1'.repeat(16) as ActorId, new Map()));
  const staged = encodeReplacing(undefined, actor, (Date.now() + 1) * COUNTERS_PER_MS, {
    tombstone: false,
    expiryMs: 0,
    value: Buffer.from('staged'),
  });
  for (const name of ['7', '8', 'new']) node.replica.merge(owner.element(name), staged, 0, { stored: () => undefined });
  counted.rows = 0;
  t.deepEqual(await client.hmget('h', '7', 'new'), ['v'.repeat(100), null]);
  t.is(await client.hlen('h'), 2_000);
  t.is(await client.hdel('h', '8', 'new'), 1);
  t.is(await client.hlen('h'), 1_999);
  t.is(counted.rows, 0);
});

test('with full order, DUMP serializes a collection that is too long for a transaction', async (t) => {
  const { client } = await start(t, 200_000_000);
  for (const at of numbers(20)) await client.hset('h', at, randomBytes(1_000_000));
  await client.call('DYNAMO', 'ORDER', 'FULL');
  t.true((await client.dumpBuffer('h')).length > 20_000_000);
});
