import test from 'ava';
import { Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { MerkleForest } from '../../../../../cluster/repair/anti-entropy/merkle-forest.js';
import { keyHash, MerkleTree } from '../../../../../cluster/repair/anti-entropy/merkle-tree.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import type { SweepResult } from '../../../../../cluster/storage/replica/flushed-rows.js';
import { BUFFER, LOG, STORED } from '../../../../../cluster/storage/replica/replica.js';
import { actorBytes } from '../../../../../cluster/versioning/actor.js';
import { decodeObject } from '../../../../../cluster/versioning/codec.js';
import { encodeReplacing, joinBytes, versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { addressAt } from '../../../address-at.js';
import { textOf } from '../../repair/anti-entropy/tree-snapshots.js';
import { ManualWorld } from '../disk/manual-world.js';
import {
  Acknowledgement,
  foreignObject,
  OpenedReplica,
  PARTITIONS,
  partitionOfKey,
  visibleValue,
} from './opened-replica.js';

const REMOTE_ACTOR = 'ff00000000000001';
const KEYS = Array.from({ length: 40 }, (_, index) => `k${index}`);
const ALL = Array.from({ length: PARTITIONS }, (_, partition) => partition as Partition);

/** Merges an object as if a remote coordinator had sent it. */
function merge(opened: OpenedReplica, key: string, object: Buffer, db = 0): Acknowledgement {
  const acknowledgement = new Acknowledgement();
  if (opened.replica.merge(addressAt(partitionOfKey(key), db, key), object, LOG, acknowledgement) === STORED) {
    acknowledgement.stored(undefined);
  }
  return acknowledgement;
}

function rowsOf(opened: OpenedReplica): number {
  return [...opened.store.disk.rows.keys()].filter((name) => name.charCodeAt(0) === STORAGE_KIND.data).length;
}

/** Removes the flushed rows of a database and returns the result for each key. */
async function sweep(opened: OpenedReplica, db = 0): Promise<SweepResult[]> {
  const rows = opened.replica.flushedRows();
  const outcomes: SweepResult[] = [];
  for (const partition of ALL) {
    const scanned = rows.scan(partition, [db], async (keys) => {
      for (const each of keys) outcomes.push(rows.sweep(addressAt(0, each.db, each.key), new Acknowledgement()));
      return true;
    });
    await opened.world.timers.until(scanned);
  }
  await opened.world.timers.advance(50);
  return outcomes;
}

test('flushed versions are ignored by reads, counts, scans and merges, but later versions are not', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  for (const key of KEYS) merge(opened, key, foreignObject(REMOTE_ACTOR, 10, 'old'));
  merge(opened, 'other', foreignObject(REMOTE_ACTOR, 10, 'kept'), 1);
  await world.timers.advance(50);
  t.is(opened.replica.counts.live(0, ALL), KEYS.length);

  opened.replica.flushUpTo(0, 10);
  t.is(opened.replica.flushedUpTo(0), 10);
  t.is(opened.replica.counts.live(0, ALL), 0);
  t.is(opened.replica.counts.live(1, ALL), 1, 'other databases are unaffected');
  for (const key of KEYS) t.is(opened.peek(key), null);
  for (const partition of ALL) {
    const scanned: string[] = [];
    await world.timers.until(
      opened.replica.scans.scanPartition(
        partition,
        (rows) => scanned.push(...rows.map(({ address }) => address.key)) >= 0,
      ),
    );
    t.true(scanned.every((key) => key === 'other'));
  }
  t.is(merge(opened, 'k0', foreignObject(REMOTE_ACTOR, 9, 'late')).answer, 'stored', 'acknowledged but discarded');
  t.is(opened.peek('k0'), null);
  merge(opened, 'k0', foreignObject(REMOTE_ACTOR, 11, 'new'));
  t.is(visibleValue(opened.peek('k0')), 'new');
  t.is(opened.replica.counts.live(0, ALL), 1);
  opened.replica.flushUpTo(0, 5);
  t.is(visibleValue(opened.peek('k0')), 'new', 'an older flush that arrives late changes nothing');
});

test('a flush hides only the siblings written before it', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  const both = joinBytes(foreignObject(REMOTE_ACTOR, 10, 'old'), foreignObject('ee00000000000001', 20, 'new'));
  merge(opened, 'k', both);
  opened.replica.flushUpTo(0, 15);
  const values = decodeObject(opened.peek('k') ?? Buffer.alloc(0)).siblings.map(({ value }) => value.toString());
  t.deepEqual(values, ['new']);
  await world.timers.advance(50);
  t.deepEqual(await sweep(opened), ['going']);
  t.deepEqual(await sweep(opened), [], 'the old sibling is gone from the store too');
  t.is(opened.replica.counts.live(0, ALL), 1);
});

test('one sweep frees memory and disk and corrects the key count', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  for (const key of KEYS) merge(opened, key, foreignObject(REMOTE_ACTOR, 10, 'old'));
  for (const key of ['late', 'later']) merge(opened, key, foreignObject(REMOTE_ACTOR, 20, 'new'));
  await world.timers.until(opened.replica.flush());
  t.is(rowsOf(opened), KEYS.length + 2);
  opened.replica.flushUpTo(0, 15);
  t.is(
    opened.replica.counts.live(0, ALL),
    0,
    'keys newer than the flush that arrived before it are counted only by the sweep',
  );

  const outcomes = await sweep(opened);
  t.is(outcomes.length, KEYS.length);
  t.true(outcomes.every((outcome) => outcome === 'going'));
  t.is(opened.replica.counts.live(0, ALL), 2);
  await world.timers.until(opened.replica.flush());
  t.is(rowsOf(opened), 2);
  t.is(opened.replica.stats().entries, 2);
  t.deepEqual(await sweep(opened), []);
  t.is(opened.replica.counts.live(0, ALL), 2);
});

test('the sweep defers keys that are being written or are not cached', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (const key of KEYS) merge(first, key, foreignObject(REMOTE_ACTOR, 10, 'old'));
  const disk = await first.stop();
  const opened = await OpenedReplica.openWarm(world, { disk, memoryBytesMax: 2_000 });
  opened.replica.merge(
    addressAt(partitionOfKey('busy'), 0, 'busy'),
    foreignObject(REMOTE_ACTOR, 10, 'old'),
    BUFFER,
    new Acknowledgement(),
  );
  await world.timers.advance(5);
  opened.replica.flushUpTo(0, 15);
  const outcomes = await sweep(opened);
  t.true(outcomes.includes('busy'));
  t.true(outcomes.includes('not in memory'));
});

test('a restarted replica neither counts nor returns flushed keys', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (const key of KEYS) merge(first, key, foreignObject(REMOTE_ACTOR, 10, 'old'));
  merge(first, 'new', foreignObject(REMOTE_ACTOR, 20, 'new'));
  const opened = await OpenedReplica.open(world, { disk: await first.stop() });
  opened.replica.flushUpTo(0, 15);
  await world.timers.until(opened.replica.whenWarm());
  t.is(opened.replica.counts.live(0, ALL), 1);
  for (const key of KEYS) t.is(opened.peek(key), null);
  t.is(visibleValue(opened.peek('new')), 'new');
});

test('Merkle trees include flushed keys only until they are swept', async (t) => {
  const world = new ManualWorld();
  const keyspace = { prefix: '', n: 3, r: 2, w: 2, sloppy: true, reconcile: 'newest', durability: 'log' } as const;
  const forest = new MerkleForest(PARTITIONS, new Keyspaces([keyspace]));
  const opened = await OpenedReplica.openWarm(world, { observer: forest });
  for (const key of KEYS) merge(opened, key, foreignObject(REMOTE_ACTOR, 10, 'old'));
  await world.timers.advance(50);
  opened.replica.flushUpTo(0, 15);
  const replaced = foreignObject(REMOTE_ACTOR, 30, 'new');
  merge(opened, 'k1', replaced);
  await world.timers.advance(50);
  await sweep(opened);
  const expected = new MerkleTree();
  expected.add(keyHash({ db: 0, key: 'k1' }), versionFingerprint(replaced) | 0);
  for (const partition of ALL) {
    const tree = partition === partitionOfKey('k1') ? expected : new MerkleTree();
    t.is(textOf(forest.tree(3, partition)), textOf(tree));
  }
});

test('a flushed key keeps its actor, because all earlier versions by that actor are flushed everywhere', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  opened.putKnown('k', 'old');
  await world.timers.advance(50);
  const old = opened.peek('k');
  if (!old) throw new Error('nothing was written');
  const dot = decodeObject(old).siblings[0]?.dot;
  if (dot === undefined) throw new Error('nothing was written');
  opened.replica.flushUpTo(0, dot.counter);
  await sweep(opened);
  t.is(opened.peek('k'), null);
  const actor = opened.replica.mintingActor(null);
  t.deepEqual(actor, actorBytes(dot.actor));
  const written = { tombstone: false, expiryMs: 0, value: Buffer.from('new') };
  const next = encodeReplacing(undefined, actor, dot.counter + 1, written);
  // On a node that has not received the flush yet, the new value must supersede the old one.
  const remote = joinBytes(old, next);
  t.deepEqual(
    decodeObject(remote).siblings.map(({ value }) => value.toString()),
    ['new'],
  );
});

test('a row is hidden if its database is flushed while it is loading', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  merge(first, 'k', foreignObject(REMOTE_ACTOR, 10, 'old'));
  const opened = await OpenedReplica.open(world, { disk: await first.stop(), latencyMs: () => 5 });
  let received: unknown = 'nothing';
  opened.replica.load(addressAt(partitionOfKey('k'), 0, 'k'), {
    loaded: (failure, object) => {
      received = [failure, object];
    },
  });
  opened.replica.flushUpTo(0, 10);
  await world.timers.advance(20);
  t.deepEqual(received, [undefined, undefined]);
  t.true(opened.store.disk.rows.has(storageKey(STORAGE_KIND.data, partitionOfKey('k'), 0, 'k').toString('latin1')));
});

test('a flush permanently removes the elements of its database only', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  const [flushed, kept] = [0, 1].map((db) => addressAt(partitionOfKey('set'), db, 'set').element('member'));
  for (const address of [flushed, kept]) {
    if (address !== undefined) merge(opened, address.key, foreignObject(REMOTE_ACTOR, 10, 'old'), address.db);
  }
  opened.replica.flushUpTo(0, 10);
  t.is(opened.peek(flushed?.key ?? '', flushed?.db), null);
  t.is(visibleValue(opened.peek(kept?.key ?? '', kept?.db)), 'old');
  t.deepEqual(await sweep(opened, flushed?.db), ['going']);
  const next = await OpenedReplica.openWarm(world, { disk: await opened.stop() });
  t.is(rowsOf(next), 1);
});

test('a value that expires after its database was flushed is not written again before it is swept', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  const written = { tombstone: false, expiryMs: world.clock.nowMs() + 1_000, value: Buffer.from('v') };
  merge(opened, 'k', encodeReplacing(undefined, Buffer.from(REMOTE_ACTOR, 'hex'), 10, written));
  await world.timers.advance(500);
  opened.replica.flushUpTo(0, 20);
  await world.timers.advance(5_000);
  const { expired } = opened.replica;
  const found: number[] = [];
  for (let ids = expired.scanStep(); ids !== undefined; ids = expired.scanStep()) {
    found.push(...ids);
    expired.drop(ids);
  }
  t.is(found.length, 1);
  t.is(expired.scanStep(), undefined, 'the expired key is found only once');
  t.is(opened.replica.stats().dirtyEntries, 0);
  t.is(opened.countDead(), 0);
  t.deepEqual(await sweep(opened), ['going']);
  t.is(opened.countDead(), 0);
});
