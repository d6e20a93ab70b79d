/** Counts the rows that commands read of large collections that are not loaded, or that compete for memory. */

import { randomBytes } from 'node:crypto';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { BlockLoader } from '../../../../cluster/collections/block-loader.js';
import { NeedLoader } from '../../../../cluster/collections/need-loader.js';
import { LocalRows } from '../../../../cluster/collections/row-source.js';
import { BlockStore } from '../../../../cluster/collections/scores/block-store.js';
import { CHANGE_BYTES } from '../../../../cluster/collections/scores/limits.js';
import { ScoreIndex } from '../../../../cluster/collections/scores/score-index.js';
import { nodeClock } from '../../../../cluster/ports/node-clock.js';
import { StoreError } from '../../../../cluster/ports/store.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { actorBytes } from '../../../../cluster/versioning/actor.js';
import { encodeReplacing } from '../../../../cluster/versioning/encoded.js';
import { COUNTERS_PER_MS } from '../../../../cluster/versioning/hybrid-clock.js';
import { stagingActor } from '../../../../cluster/versioning/staged-rows.js';
import { SortedSet } from '../../../../server/types/sorted-set/sorted-set.js';
import { stubMethod } from '../../../simulation/fixtures/stub-method.js';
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
      for (const key of numbers(keys)) await client.zrandmember(`z${key}`);
    }
    return counted.rows;
  };
  t.is(await rowsPerRound(7), 0);
  t.true((await rowsPerRound(30)) > 0);
});

/** Calls `before` ahead of each read of a score index. */
function onIndexRead(t: ExecutionContext, before: (by: string) => unknown): void {
  const { read } = ScoreIndex.prototype;
  stubMethod(t, ScoreIndex.prototype, 'read', async function (this: ScoreIndex, query, bytesMax) {
    await before(query.by);
    return read.call(this, query, bytesMax);
  });
}

/** Makes each element row seem to be on disk until it is loaded. */
function unloadRows(t: ExecutionContext): void {
  const { load, peek } = LocalRows.prototype;
  const loaded = new Set<string>();
  stubMethod(t, LocalRows.prototype, 'peek', function (this: LocalRows, address) {
    return loaded.has(address.name) ? peek.call(this, address) : undefined;
  });
  stubMethod(t, LocalRows.prototype, 'load', function (this: LocalRows, addresses) {
    for (const { name } of addresses) loaded.add(name);
    return load.call(this, addresses);
  });
}

const scored = (count: number, from = 0) => numbers(count).flatMap((at) => [from + at, `m${from + at}`]);

test.serial('sorted sets that do not fit in the cache are indexed, and loaded once they are busy', async (t) => {
  const { client, counted } = await start(t, 200_000);
  let reads = 0;
  onIndexRead(t, () => reads++);
  for (const key of numbers(10)) await client.zadd(`z${key}`, ...scored(300));
  for (const _round of numbers(3)) {
    counted.rows = 0;
    for (const key of numbers(10)) t.deepEqual(await client.zrevrange(`z${key}`, 0, 1), ['m299', 'm298']);
  }
  t.true(counted.rows === 0 && reads > 0);
  for (const _use of numbers(25)) {
    reads = 0;
    await client.zrevrange('z0', 0, 1);
  }
  t.is(reads, 0);
});

test.serial('commands on the part in use of an indexed sorted set read no block, and run once', async (t) => {
  const { client, node } = await start(t, 100_000);
  for (const part of numbers(5)) await client.zadd('z', ...scored(1_000, 1_000 * part));
  await client.zrange('z', '0', '99');
  await client.zrevrange('z', 0, 9);
  let reads = 0;
  onIndexRead(t, () => reads++);
  const reruns = node.counters.transactions_run_again;
  const script = `local due = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1], 'limit', 0, 1)[1]
    redis.call('zrem', KEYS[1], due) return due`;
  for (const at of numbers(40)) {
    t.is(await client.eval(script, 1, 'z', 2 * at), `m${2 * at}`);
    t.deepEqual(await client.zpopmin('z'), [`m${2 * at + 1}`, `${2 * at + 1}`]);
    await client.zadd('z', 5_000 + at, `m${5_000 + at}`);
    t.is(await client.zrevrank('z', 'm4999'), at + 1);
  }
  t.deepEqual([reads, node.counters.transactions_run_again - reruns], [0, 0]);
  t.is(node.paths['score index built'], 1);
});

/** Returns a function that tells how often the node has begun to wait for reads of this kind. */
function countWaits(t: ExecutionContext, method: 'blocks' | 'load' | 'read'): () => number {
  const original: (...args: never[]) => Promise<unknown> = LocalRows.prototype[method];
  let [waits, inFlight] = [0, 0];
  const counted = function (this: LocalRows, ...args: never[]): Promise<unknown> {
    if (inFlight++ === 0) waits++;
    return original.apply(this, args).finally(() => inFlight--);
  };
  stubMethod(t, LocalRows.prototype, method, counted as never);
  return () => waits;
}

for (const [command, first, step] of [
  ['zpopmin', 0, 1],
  ['zpopmax', 4_999, -1],
] as const) {
  test.serial(`${command} reads the blocks and rows of the next members ahead`, async (t) => {
    const { client } = await start(t, 100_000);
    for (const part of numbers(5)) await client.zadd('z', ...scored(1_000, 1_000 * part));
    await client.zcard('z');
    unloadRows(t);
    let loads = 0;
    const { loadParts } = NeedLoader.prototype;
    stubMethod(t, NeedLoader.prototype, 'loadParts', function (this: NeedLoader, rows, needs) {
      if (needs.some((need) => need.kind === 'order' && need.names.length > 0)) loads++;
      return loadParts.call(this, rows, needs);
    });
    for (const at of numbers(80)) t.is((await client[command]('z'))[0], `m${first + step * at}`);
    t.true(loads <= 20, `${loads} loads`);
    // The rows of a recently written queue are cached, but its blocks are not.
    stubMethod(t, BlockLoader.prototype, 'readAhead', async () => undefined);
    let reads = 0;
    onIndexRead(t, () => reads++);
    for (const at of numbers(200)) t.is((await client[command]('z'))[0], `m${first + step * (80 + at)}`);
    t.true(reads <= 10, `${reads} reads of 50 blocks`);
  });
}

test.serial('a transaction reads scattered blocks of a score index together', async (t) => {
  const { client } = await start(t, 1);
  await client.zadd('z', ...scored(3_000));
  await client.zcard('z');
  await client.zrange('z', '0', '0');
  const waits = countWaits(t, 'blocks');
  const ranks = numbers(200).map((at) => 15 * at);
  t.deepEqual(
    await client.multi(ranks.map((at) => ['zrank', 'z', `m${at}`])).exec(),
    ranks.map((at) => [null, at]),
  );
  t.true(waits() < 20, `${waits()} waits`);
});

test.serial('a transaction reads the rows of many collections together', async (t) => {
  const { client } = await start(t, 1);
  for (const key of numbers(100)) await client.zadd(`z${key}`, ...scored(100));
  for (const key of numbers(100)) await client.zcard(`z${key}`);
  unloadRows(t);
  const waits = countWaits(t, 'load');
  t.deepEqual(
    await client.multi(numbers(100).map((key) => ['zscore', `z${key}`, 'm7'])).exec(),
    numbers(100).map(() => [null, '7']),
  );
  t.true(waits() > 0 && waits() < 20, `${waits()} waits`);
});

test.serial('a command reads scattered entries of a stream together', async (t) => {
  const { client } = await start(t, 1);
  const ids = numbers(2_000).map((at) => `${1_000 * (at + 1)}-0`);
  await client.pipeline(ids.map((id) => ['xadd', 's', id, 'field', id])).exec();
  const waits = countWaits(t, 'read');
  t.is(await client.xdel('s', ...ids.filter((_, at) => at % 10 === 5)), 200);
  t.true(waits() > 0 && waits() < 40, `${waits()} waits`);
  t.deepEqual(
    (await client.xrange('s', '-', '+')).map(([id]) => id),
    ids.filter((_, at) => at % 10 !== 5),
  );
});

test.serial('a transaction on many uncached sorted sets is not rerun for each', async (t) => {
  const { client, node } = await start(t, 30_000);
  for (const key of numbers(100)) await client.zadd(`z${key}`, ...scored(60));
  for (const key of numbers(100)) await client.zrange(`z${key}`, '0', '0');
  unloadRows(t);
  const replies = await client.multi(numbers(100).map((key) => ['zpopmin', `z${key}`])).exec();
  t.deepEqual(
    replies,
    numbers(100).map(() => [null, ['m0', '0']]),
  );
  const reruns = node.counters.transactions_run_again;
  t.true(reruns < 10, `${reruns} reruns`);
});

test.serial('a script that removes what it has read from a score index does not spin', async (t) => {
  const { client } = await start(t, 1);
  await client.zadd('z', ...scored(300));
  await client.zcard('z');
  unloadRows(t);
  let removals = 0;
  const { delete: remove } = SortedSet.prototype;
  stubMethod(t, SortedSet.prototype, 'delete', function (this: SortedSet, name) {
    removals++;
    return remove.call(this, name);
  });
  const due = "redis.call('zrangebyscore', KEYS[1], 0, 4, 'limit', 0, 1)[1]";
  await client.eval(`while ${due} do redis.call('zrem', KEYS[1], ${due}) end`, 1, 'z');
  t.is(await client.zcard('z'), 295);
  t.true(removals < 60, `${removals} removals`);
});

test.serial('a range that follows from a guessed rank is not read from the score index', async (t) => {
  const { client } = await start(t, 1);
  await client.zadd('z', ...scored(3_000));
  await client.zcard('z');
  await client.zrange('z', '0', '0');
  let reads = 0;
  onIndexRead(t, () => reads++);
  const script = "return redis.call('zrevrange', KEYS[1], 0, redis.call('zrevrank', KEYS[1], 'm2998'))";
  t.deepEqual(await client.eval(script, 1, 'z'), ['m2999', 'm2998']);
  t.true(reads > 0 && reads < 10, `${reads} reads`);
});

test.serial('a pipeline of scattered ranges does not load an indexed sorted set', async (t) => {
  const { client, counted } = await start(t, 1);
  await client.zadd('z', ...scored(3_000));
  await client.zcard('z');
  await client.zrange('z', '0', '0');
  counted.rows = 0;
  const places = numbers(200).map((at) => 15 * at);
  for (const command of ['zrange', 'zrangebyscore'])
    t.deepEqual(
      await client.pipeline(places.map((at) => [command, 'z', at, at + 1])).exec(),
      places.map((at) => [null, [`m${at}`, `m${at + 1}`]]),
    );
  t.is(counted.rows, 0);
});

test.serial('the ranges of many clients do not load an indexed sorted set', async (t) => {
  const { client, counted } = await start(t, 1);
  await client.zadd('z', ...scored(3_000));
  await client.zcard('z');
  await client.zrange('z', '0', '0');
  const others = numbers(100).map(() => client.duplicate({ lazyConnect: true }));
  t.teardown(() => {
    for (const other of others) other.disconnect();
  });
  for (const other of others) await other.connect();
  counted.rows = 0;
  // As on a fast machine, no batch runs out of time.
  const nowUs = nodeClock.monotonicUs();
  stubMethod(t, nodeClock, 'monotonicUs', () => nowUs);
  t.deepEqual(
    await Promise.all(others.map((other, at) => other.zrangebyscore('z', 30 * at, 30 * at))),
    numbers(100).map((at) => [`m${30 * at}`]),
  );
  t.is(counted.rows, 0);
});

test.serial('a sorted set that outgrows the cache answers from memory until its index is built', async (t) => {
  const { client } = await start(t, 50_000);
  let [finish, blockReads] = [(): void => undefined, 0];
  const built = new Promise<void>((resolve) => {
    finish = resolve;
  });
  onIndexRead(t, (by) => (by === 'size' ? built : blockReads++));
  for (const part of numbers(30)) {
    await client.zadd('z', ...scored(100, 100 * part));
    t.is(await client.zrank('z', `m${100 * part}`), 100 * part);
  }
  finish();
  while (blockReads === 0) t.is(await client.zrank('z', 'm2500'), 2_500);
});

test.serial('a row that arrives between two reads of a score index does not falsify a rank', async (t) => {
  const { client, node } = await start(t, 1);
  await client.zadd('z', ...scored(300, 1));
  await client.zcard('z');
  const keys = node.openSession();
  const address = keys.addressOf(keys.storedDatabase(0), Buffer.from('z')).element('lowest');
  const written = { tombstone: false, expiryMs: 0, value: Buffer.alloc(8) };
  const row = encodeReplacing(undefined, actorBytes('1'.repeat(16) as ActorId), Date.now() * COUNTERS_PER_MS, written);
  onIndexRead(t, (by) => by === 'key' && node.replica.merge(address, row, 0, { stored: () => undefined }));
  await client.zscore('z', 'lowest');
  t.is(await client.zrevrank('z', 'm290'), 10);
  t.is(await client.zrank('z', 'm1'), 1);
});

test.serial('the score index with the most unwritten changes is dropped at their bound, and rebuilt', async (t) => {
  const { client, node } = await start(t, 1);
  for (const key of ['quiet', 'busy']) {
    await client.zadd(key, ...scored(300));
    await client.zcard(key);
    t.is(await client.zrank(key, 'm7'), 7);
  }
  let [resume, peakBytes] = [(): void => undefined, 0];
  const stall = new Promise<void>((resolve) => {
    resume = resolve;
  });
  const { change, writeChanges } = ScoreIndex.prototype;
  stubMethod(t, ScoreIndex.prototype, 'writeChanges', function (this: ScoreIndex) {
    return stall.then(() => writeChanges.call(this));
  });
  stubMethod(t, ScoreIndex.prototype, 'change', function (this: ScoreIndex, key, isPresent) {
    change.call(this, key, isPresent);
    peakBytes = Math.max(peakBytes, this.changeBytes);
  });
  const nameBytes = 16 * 1024;
  const names = numbers(32).map((at) => `${at}`.padEnd(nameBytes));
  await client.zadd('quiet', -1, 'lowest');
  // Each new score of a member is another change.
  for (const round of numbers(CHANGE_BYTES.max / nameBytes / names.length + 2))
    await client.zadd('busy', ...names.flatMap((name, at) => [-1 - round - at, name]));
  resume();
  t.true(Math.abs(peakBytes - CHANGE_BYTES.max) < 2 * nameBytes, `${peakBytes} bytes of changes`);
  t.is(await client.zrank('quiet', 'm7'), 8);
  t.is(node.paths['score index built'], 2);
  t.is(await client.zrank('busy', 'm7'), names.length + 7);
  t.deepEqual((await client.zrange('busy', '0', '31')).map(Number), numbers(32).reverse());
  t.is(node.paths['score index built'], 3);
});

for (const isKnown of [true, false]) {
  const disk = isKnown ? 'is nearly full' : 'rejects its blocks';
  test.serial(`a sorted set is loaded instead of indexed while the disk ${disk}`, async (t) => {
    const { client, node } = await start(t, 1);
    for (const key of ['z', 'later']) {
      await client.zadd(key, ...scored(300));
      await client.zcard(key);
    }
    let [isFull, rejected] = [true, 0];
    Object.defineProperty(node.replica.health, 'isDiskShort', { get: () => isFull && isKnown });
    const { write } = BlockStore.prototype;
    stubMethod(t, BlockStore.prototype, 'write', function (this: BlockStore, blocks) {
      if (!isFull) return write.call(this, blocks);
      rejected++;
      return Promise.reject(new StoreError('No space left on device'));
    });
    t.deepEqual(await client.zrevrange('z', 0, 1), ['m299', 'm298']);
    t.is(await client.zrank('z', 'm150'), 150);
    t.is(rejected === 0, isKnown);
    isFull = false;
    const built = node.paths['score index built'];
    t.is(await client.zrank('later', 'm150'), 150);
    t.is(node.paths['score index built'], built + 1);
  });
}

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
