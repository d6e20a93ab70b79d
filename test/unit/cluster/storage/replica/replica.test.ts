import test from 'ava';
import { Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { MerkleForest } from '../../../../../cluster/repair/anti-entropy/merkle-forest.js';
import { compareCursors } from '../../../../../cluster/ring/address.js';
import type { ScannedRow } from '../../../../../cluster/storage/replica/partition-scan.js';
import {
  BUFFER,
  FSYNC,
  LOG,
  PENDING,
  RECORD_TRAILER_BYTES,
  STORED,
} from '../../../../../cluster/storage/replica/replica.js';
import { decodeObject } from '../../../../../cluster/versioning/codec.js';
import { versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import {
  Acknowledgement,
  foreignObject,
  OpenedReplica,
  objectOf,
  PARTITIONS,
  partitionOfKey,
  visibleValue,
} from './opened-replica.js';

const REMOTE_ACTOR = 'ff00000000000001';
const IGNORE_RESULT = { stored: () => undefined };

test('in an empty store every missing key is known to be absent, without a read', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  t.is(opened.peek('k'), null);
  t.is(opened.replica.stats().loads, 0);
  opened.putKnown('k', 'v');
  t.is(visibleValue(opened.peek('k')), 'v');
});

test('before the warm-up, a missing key must be loaded', async (t) => {
  const opened = await OpenedReplica.open(new ManualWorld());
  t.is(opened.peek('k'), undefined);
  t.is(await opened.get('k'), null);
  t.is(opened.peek('k'), null);
});

test('loads of one key share a read, and the key stays cached during their callbacks', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  await first.put('k', 'v');
  const opened = await OpenedReplica.open(world, { disk: await first.stop(), memoryBytesMax: 1 });
  const seen: (string | undefined)[] = [];
  for (let i = 0; i < 3; i++) {
    opened.replica.load(addressAt(partitionOfKey('k'), 0, 'k'), {
      loaded: () => seen.push(visibleValue(opened.peek('k'))),
    });
  }
  t.deepEqual(seen, [], 'callbacks are never synchronous');
  await world.timers.advance(10);
  t.deepEqual(seen, ['v', 'v', 'v']);
  t.is(opened.replica.stats().loads, 1);
});

test('a load callback cannot evict the key before the next callback runs', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  await first.put('k', 'v');
  const opened = await OpenedReplica.open(world, { disk: await first.stop(), memoryBytesMax: 100_000 });
  const others = Array.from({ length: 2_000 }, (_, i) => `other ${i}`);
  const seen: (string | undefined)[] = [];
  const load = (loaded: () => void): void => opened.replica.load(addressAt(partitionOfKey('k'), 0, 'k'), { loaded });
  load(() => {
    for (const key of others) opened.replica.load(addressAt(partitionOfKey(key), 0, key), { loaded: () => undefined });
    t.true(opened.replica.stats().bytes > 100_000, 'memory is scarce');
  });
  load(() => seen.push(visibleValue(opened.peek('k'))));
  await world.timers.advance(1);
  t.deepEqual(seen, ['v']);
});

test('loading a cached key also completes asynchronously', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  opened.putKnown('k', 'v');
  const seen: (string | undefined)[] = [];
  const waiter = { loaded: (_: unknown, object: Buffer | undefined) => seen.push(visibleValue(object)) };
  opened.replica.load(addressAt(partitionOfKey('k'), 0, 'k'), waiter);
  opened.replica.load(addressAt(partitionOfKey('absent'), 0, 'absent'), waiter);
  t.deepEqual(seen, []);
  await opened.world.timers.advance(0);
  t.deepEqual(seen, ['v', undefined]);
});

test('a replica keeps databases separate', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  opened.putKnown('k', 'in 0');
  opened.putKnown('k', 'in 5', LOG, false, 5);
  t.is(visibleValue(opened.peek('k')), 'in 0');
  t.is(visibleValue(opened.peek('k', 5)), 'in 5');
  t.is(opened.peek('k', 1), null);
  t.deepEqual([opened.count(0), opened.count(5), opened.count(1)], [1, 1, 0]);
});

test('buffer is acknowledged at once, log when its batch is written, fsync when it is synced', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  t.is(opened.putKnown('a', '1', BUFFER).answer, STORED);
  const logged = opened.putKnown('b', '1', LOG);
  t.is(logged.answer, PENDING);
  await opened.world.timers.advance(5);
  t.is(logged.acknowledgement.answer, 'stored');
  t.is(opened.store.disk.unsynced.length, 1, 'written, not synced');
  const synced = opened.putKnown('c', '1', FSYNC);
  await opened.world.timers.advance(5);
  t.is(synced.acknowledgement.answer, 'stored');
  t.is(opened.store.disk.unsynced.length, 0);
  t.is(opened.replica.stats().dirtyEntries, 1, 'the buffered one waits for the flush');
  await opened.world.timers.advance(200);
  t.is(opened.replica.stats().dirtyEntries, 0);
  t.is(opened.replica.stats().dirtyBytes, 0);
  t.true((opened.world.recorded.get('store write') ?? 0) >= 3);
});

test('writes in one tick share a batch, and writes to one key share a row', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  const before = opened.replica.stats();
  const puts = [1, 2, 3].map((i) => opened.putKnown('hot', `${i}`));
  puts.push(opened.putKnown('other', 'x', FSYNC));
  await opened.world.timers.advance(5);
  t.deepEqual(
    puts.map((put) => put.acknowledgement.answer),
    ['stored', 'stored', 'stored', 'stored'],
  );
  const after = opened.replica.stats();
  t.is(after.batches - before.batches, 1);
  t.is(after.batchedRows - before.batchedRows, 2);
});

test('writes that arrive while a batch is in flight share the next batch', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { latencyMs: () => 10 });
  const first = opened.putKnown('k', '0');
  await world.timers.advance(1);
  const rest = Array.from({ length: 50 }, (_, i) => opened.putKnown(`k${i % 5}`, `${i}`));
  const newer = opened.putKnown('k', '1');
  await world.timers.advance(9);
  t.is(first.acknowledgement.answer, 'stored');
  t.is(newer.acknowledgement.answer, 'waiting');
  await world.timers.advance(10);
  t.is(newer.acknowledgement.answer, 'stored');
  t.true(rest.every((put) => put.acknowledgement.answer === 'stored'));
  t.is(opened.replica.stats().batches, 2);
  t.is(opened.replica.stats().batchedRows, 7);
});

test('a buffered hot key costs one row per flush', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  for (let i = 0; i < 1000; i++) opened.putKnown('hot', `${i}`, BUFFER);
  await opened.world.timers.advance(150);
  t.is(opened.replica.stats().batchedRows, 1);
});

test('a large flush is split into batches', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  for (let i = 0; i < 1500; i++) opened.putKnown(`k${i}`, 'v', BUFFER);
  await opened.world.timers.advance(150);
  t.is(opened.replica.stats().batches, 2);
  t.is(opened.replica.stats().batchedRows, 1500);
});

test('buffered writes are flushed immediately under memory pressure', async (t) => {
  const options = { memoryBytesMax: 100_000, flushPeriodMs: 60_000 };
  const opened = await OpenedReplica.openWarm(new ManualWorld(), options);
  const puts = Array.from({ length: 130 }, (_, i) => opened.putKnown(`k${i}`, 'v'.repeat(500), BUFFER));
  t.is(puts[0]?.answer, STORED);
  t.is(puts.at(-1)?.answer, PENDING);
  await opened.world.timers.advance(50);
  t.is(opened.replica.stats().dirtyEntries, 0);
});

test('a no-op merge still waits for the requested durability', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { latencyMs: () => 10 });
  const object = foreignObject(REMOTE_ACTOR, 1, 'v');
  t.is(opened.merge('k', object, BUFFER).answer, STORED);
  t.is(opened.merge('k', object, BUFFER).answer, STORED);
  const logged = opened.merge('k', object, LOG);
  t.is(logged.answer, PENDING, 'the record is only in memory');
  await world.timers.advance(1);
  const joins = opened.merge('k', object, LOG);
  t.is(joins.answer, PENDING, 'its batch is in flight');
  const synced = opened.merge('k', object, FSYNC);
  await world.timers.advance(10);
  t.deepEqual([logged.acknowledgement.answer, joins.acknowledgement.answer], ['stored', 'stored']);
  t.is(opened.merge('k', object, LOG).answer, STORED);
  t.is(synced.acknowledgement.answer, 'waiting', 'that batch was not synced');
  await world.timers.advance(10);
  t.is(synced.acknowledgement.answer, 'stored');
  t.is(opened.merge('k', object, FSYNC).answer, STORED);
  t.is(opened.store.disk.unsynced.length, 0);
});

test('a record that replaces an in-flight one stays dirty when that batch completes', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { latencyMs: () => 10 });
  opened.putKnown('k', 'first', LOG);
  await world.timers.advance(1);
  const second = opened.putKnown('k', 'second', BUFFER);
  await world.timers.advance(10);
  const merged = opened.merge('k', objectOf(second.record), LOG);
  t.is(merged.answer, PENDING);
  await world.timers.advance(15);
  t.is(merged.acknowledgement.answer, 'stored');
  const next = await OpenedReplica.open(world, { disk: opened.store.crash('process') });
  t.is(visibleValue(await next.get('k')), 'second');
});

test('a merge joins siblings, keeps newer versions and copies its input', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  const mine = opened.putKnown('k', 'mine');
  const theirs = foreignObject(REMOTE_ACTOR, 1, 'theirs');
  opened.merge('k', theirs);
  theirs.fill(0);
  const held = decodeObject(objectOf(opened.peek('k') ?? Buffer.alloc(0)));
  t.deepEqual(held.siblings.map((sibling) => sibling.value.toString()).sort(), ['mine', 'theirs']);
  opened.merge('k', objectOf(mine.record));
  t.is(decodeObject(objectOf(opened.peek('k') ?? Buffer.alloc(0))).siblings.length, 2);
});

test('writes to a key that is being read keep their order', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  await first.put('k', 'old');
  const opened = await OpenedReplica.open(world, { disk: await first.stop() });
  const order: string[] = [];
  const merged = (name: string) => ({ stored: () => order.push(name) });
  const { replica } = opened;
  const partition = partitionOfKey('k');
  replica.merge(addressAt(partition, 0, 'k'), foreignObject(REMOTE_ACTOR, 1, 'one'), BUFFER, merged('one'));
  replica.load(addressAt(partition, 0, 'k'), {
    loaded: (_, object) => order.push(`read ${decodeObject(objectOf(object ?? Buffer.alloc(0))).siblings.length}`),
  });
  replica.merge(addressAt(partition, 0, 'k'), foreignObject('ff00000000000002', 1, 'two'), BUFFER, merged('two'));
  await world.timers.advance(20);
  t.deepEqual(order, ['one', 'read 2', 'two']);
});

test('a write to an unloaded key waits for the load', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  await first.put('k', 'old');
  const opened = await OpenedReplica.open(world, { disk: await first.stop() });
  const acknowledgement = new Acknowledgement();
  const newer = foreignObject(REMOTE_ACTOR, 9, 'new');
  t.is(opened.replica.store(addressAt(partitionOfKey('k'), 0, 'k'), newer, LOG, acknowledgement), PENDING);
  t.is(opened.peek('k'), undefined);
  await world.timers.advance(10);
  t.is(acknowledgement.answer, 'stored');
  t.is(visibleValue(opened.peek('k')), 'new');
  t.deepEqual(opened.peek('k')?.subarray(-RECORD_TRAILER_BYTES), opened.identity.actorBytes);
});

test('the keys of a database are listed from memory and store alike', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  const keys = Array.from({ length: 600 }, (_, i) => `{tag}${String(i).padStart(3, '0')}`);
  for (const [i, key] of keys.entries()) opened.putKnown(key, 'v', i % 2 === 0 ? LOG : BUFFER);
  await world.timers.advance(5);
  opened.putKnown('{tag}005', '', BUFFER, true);
  opened.putKnown('{tag}000', 'v', BUFFER, false, 3);
  t.deepEqual(
    await opened.liveKeysBeside('{tag}'),
    keys.filter((key) => key !== '{tag}005'),
  );
  t.deepEqual(await opened.liveKeysBeside('{tag}', 3), ['{tag}000']);
});

test('a scan returns a journaled record once while it waits for a sync', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  const { record } = opened.putKnown('k', 'v', LOG);
  await world.timers.advance(1);
  t.is(opened.merge('k', Buffer.from(record), FSYNC).answer, PENDING);
  const keys: string[] = [];
  const scanned = opened.replica.scans.scanPartition(partitionOfKey('k'), (rows) => {
    for (const { address } of rows) keys.push(address.key);
    return true;
  });
  await world.timers.until(scanned);
  t.deepEqual(keys, ['k']);
});

test('a scan returns many unflushed keys and elements in bounded pages, each once', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 100_000_000 });
  const partition = partitionOfKey('{tag}');
  const owner = addressAt(partition, 0, '{tag}');
  const keys = Array.from({ length: 2_500 }, (_, at) => addressAt(partition, 0, `{tag}${9_999 - at}`));
  const elements = Array.from({ length: 5_000 }, (_, at) => owner.element(String(9_999 - at)));
  const other = owner.in(1).element('other');
  const inOtherPartitions = [1, 2].map((offset) =>
    addressAt((partition + offset) % PARTITIONS, 0, 'k').element('elsewhere'),
  );
  for (const [at, row] of [...keys, ...elements, other, ...inOtherPartitions].entries()) {
    opened.replica.merge(row, foreignObject(REMOTE_ACTOR, at + 1, 'v'), BUFFER, IGNORE_RESULT);
    // Put some of the rows into the store.
    if (at % 3_000 === 1_000) await world.timers.until(opened.replica.flush());
  }
  const expected = [...keys, ...elements, other].sort(compareCursors).map(({ name }) => name);
  for (const from of [0, 100, 2_499, 2_500, 4_000, 7_499]) {
    const returned: string[] = [];
    const largest: number[] = [];
    const take = (rows: readonly ScannedRow[]): boolean => {
      largest.push(rows.length);
      for (const { address } of rows) returned.push(address.name);
      return true;
    };
    const after = from === 0 ? undefined : [...keys, ...elements, other].sort(compareCursors)[from - 1];
    await world.timers.until(opened.replica.scans.scanPartition(partition, take, after));
    t.deepEqual(returned, expected.slice(from));
    t.true(Math.max(...largest) <= 2_000, `${Math.max(...largest)} at once`);
  }
});

test('closing a replica flushes everything and rejects later writes', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  opened.putKnown('k', 'v', BUFFER);
  const disk = await opened.stop();
  const acknowledgement = opened.merge('k', foreignObject(REMOTE_ACTOR, 1, 'late')).acknowledgement;
  await world.timers.advance(0);
  t.is(acknowledgement.answer, 'StoreFailed');
  const next = await OpenedReplica.open(world, { disk });
  t.is(visibleValue(await next.get('k')), 'v');
});

test('the cached fingerprint always matches the record', async (t) => {
  const keyspaces = new Keyspaces([
    { prefix: '', n: 1, r: 1, w: 1, reconcile: 'newest', durability: 'log', sloppy: true },
  ]);
  for (const observer of [undefined, new MerkleForest(PARTITIONS, keyspaces)]) {
    const opened = await OpenedReplica.openWarm(new ManualWorld(), observer && { observer });
    for (let i = 0; i < 3; i++) {
      opened.putKnown('k', `${i}`);
      const held = opened.peek('k') ?? Buffer.alloc(0);
      for (let attempt = 0; attempt < 2; attempt++)
        t.is(opened.replica.fingerprint(addressAt(0, 0, 'k'), held), versionFingerprint(held));
    }
  }
});
