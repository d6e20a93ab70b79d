import test from 'ava';
import { trailerOf } from '../../../../../cluster/storage/cache/record.js';
import { STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { BUFFER, FSYNC, LOG } from '../../../../../cluster/storage/replica/replica.js';
import type { ObjectBytes } from '../../../../../cluster/versioning/codec.js';
import { decodeObject } from '../../../../../cluster/versioning/codec.js';
import { joinBytes, versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { Acknowledgement, foreignObject, OpenedReplica, objectOf, partitionOfKey } from './opened-replica.js';

const REMOTE_ACTOR = 'ff00000000000001';

function drop(opened: OpenedReplica, key: string, fingerprint?: number) {
  const acknowledgement = new Acknowledgement();
  const held = opened.peek(key);
  const version = fingerprint ?? (held ? versionFingerprint(held) : 0);
  const dropped = opened.replica.drop(addressAt(partitionOfKey(key), 0, key), version, acknowledgement);
  return { dropped, acknowledgement };
}

function isStored(opened: OpenedReplica, key: string): boolean {
  const name = storageKey(STORAGE_KIND.data, partitionOfKey(key), 0, key).toString('latin1');
  return opened.store.disk.rows.has(name);
}

function values(object: ObjectBytes | null | undefined): string[] {
  return object ? decodeObject(object).siblings.map(({ value }) => value.toString()) : [];
}

test('a dropped record leaves memory immediately and the store later, and stays gone after a restart', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  opened.putKnown('k', 'v');
  await world.timers.until(opened.replica.flush());
  t.true(isStored(opened, 'k'));
  const { dropped, acknowledgement } = drop(opened, 'k');
  t.true(dropped);
  t.is(opened.peek('k'), null);
  t.is(opened.count(), 0);
  await world.timers.advance(50);
  t.is(acknowledgement.answer, 'stored');
  await world.timers.until(opened.replica.flush());
  t.false(isStored(opened, 'k'));
  t.is(opened.peek('k'), null, 'the key is still known to be absent without a load');
  const next = await OpenedReplica.openWarm(world, { disk: await opened.stop() });
  t.is(next.peek('k'), null);
});

test('drop requires a matching version that is already stored', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  opened.putKnown('k', 'v', BUFFER);
  t.false(drop(opened, 'k').dropped, 'the store does not have it yet');
  t.false(drop(opened, 'absent').dropped);
  await world.timers.advance(200);
  const old = versionFingerprint(opened.peek('k') ?? Buffer.alloc(8));
  opened.putKnown('k', 'w');
  await world.timers.advance(200);
  t.false(drop(opened, 'k', old).dropped);
  t.deepEqual(values(opened.peek('k')), ['w']);
  t.true(drop(opened, 'k').dropped);
});

test('an uncached record can be dropped from its load callback', async (t) => {
  const world = new ManualWorld();
  const before = await OpenedReplica.openWarm(world);
  for (let i = 0; i < 50; i++) before.putKnown(`k${i}`, 'v');
  await world.timers.advance(50);
  const fingerprint = versionFingerprint(before.peek('k7') ?? Buffer.alloc(8));
  const opened = await OpenedReplica.openWarm(world, { disk: await before.stop(), memoryBytesMax: 1000 });
  t.is(opened.peek('k7'), undefined);
  const acknowledgement = new Acknowledgement();
  opened.replica.load(addressAt(partitionOfKey('k7'), 0, 'k7'), {
    loaded: () => t.true(opened.replica.drop(addressAt(partitionOfKey('k7'), 0, 'k7'), fingerprint, acknowledgement)),
  });
  await world.timers.advance(50);
  t.is(acknowledgement.answer, 'stored');
  t.is(await opened.get('k7'), null);
  t.false(isStored(opened, 'k7'));
  t.is(opened.count(), 49);
});

test('a write immediately after a drop is kept', async (t) => {
  for (const durability of [BUFFER, LOG, FSYNC] as const) {
    const world = new ManualWorld();
    const opened = await OpenedReplica.openWarm(world);
    opened.putKnown('k', 'v');
    await world.timers.advance(50);
    drop(opened, 'k');
    opened.putKnown('k', 'w', durability);
    t.deepEqual(values(opened.peek('k')), ['w']);
    await world.timers.advance(500);
    t.is(opened.count(), 1);
    const next = await OpenedReplica.openWarm(world, { disk: await opened.stop() });
    t.deepEqual(values(next.peek('k')), ['w']);
  }
});

test('a drop that fails in the store is reported and retried', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  opened.putKnown('k', 'v');
  await world.timers.advance(50);
  opened.store.failWrites = 'no space';
  const { acknowledgement } = drop(opened, 'k');
  await world.timers.advance(50);
  t.is(acknowledgement.answer, 'StoreFailed');
  t.is(opened.peek('k'), null);
  opened.store.failWrites = undefined;
  await world.timers.advance(1000);
  t.false(isStored(opened, 'k'));
});

test('a dropped key is rewritten under a new actor, so merges keep the versions of other replicas', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  const first = opened.putKnown('k', 'v');
  await world.timers.advance(50);
  const remote = objectOf(Buffer.from(opened.peek('k') ?? Buffer.alloc(8)));
  drop(opened, 'k');
  const second = opened.putKnown('k', 'w');
  t.not(second.actor, first.actor);
  t.deepEqual(values(joinBytes(remote, second.record)).sort(), ['v', 'w'], 'the versions are concurrent');
  t.is(trailerOf(opened.peek('k') ?? Buffer.alloc(8)).toString('hex'), second.actor);
});

test('a key keeps its actor when another key is dropped', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  const { actor } = opened.putKnown('stays', 'v');
  opened.putKnown('leaves', 'v');
  await world.timers.advance(50);
  drop(opened, 'leaves');
  t.not(opened.identity.actor, actor);
  t.is(opened.putKnown('stays', 'w').actor, actor);
});

test('dropping a merged key also starts a new epoch, because this actor may have written it', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  const { actor } = opened.identity;
  opened.merge('k', foreignObject(REMOTE_ACTOR, 1, 'v'));
  await world.timers.advance(50);
  drop(opened, 'k');
  t.not(opened.identity.actor, actor);
});

test('consecutive drops start one epoch, and keys held since an earlier epoch start none', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  for (let i = 0; i < 20; i++) opened.putKnown(`k${i}`, 'v');
  await world.timers.advance(50);
  for (let i = 0; i < 10; i++) drop(opened, `k${i}`);
  t.true(opened.identity.actor.endsWith('0001'));
  for (let i = 10; i < 20; i++) t.true(drop(opened, `k${i}`).dropped);
  t.true(opened.identity.actor.endsWith('0001'), 'nothing was minted for them in this epoch');
  opened.putKnown('new', 'v');
  await world.timers.advance(50);
  drop(opened, 'new');
  t.true(opened.identity.actor.endsWith('0002'));
});

test('a key dropped while waiting for a flush leaves memory', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld(), { flushPeriodMs: 1000 });
  const { timers } = opened.world;
  opened.putKnown('k', 'a'.repeat(5000), BUFFER);
  opened.putKnown('k', 'b'.repeat(5000), LOG);
  await timers.advance(50);
  t.true(drop(opened, 'k').dropped);
  await timers.advance(50_000);
  t.is(opened.replica.stats().entries, 0);
});
