import test from 'ava';
import { serveNodeState } from '../../../../../cluster/repair/tombstones/node-state.js';
import { decodeObject, encodeObject } from '../../../../../cluster/versioning/codec.js';
import { versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { addressAt } from '../../../address-at.js';
import { valuesOf } from '../../../fake-peer.js';
import {
  actorNamed,
  counterAt,
  objectWith,
  partitionOfSlot,
  SLOT_OF_OTHERS,
  SLOT_OF_OWN,
} from '../../../scripted-node.js';
import { acknowledge, GRACE_MS, HandoffBench, sentTo } from './handoff-bench.js';

async function openSweeping(options = {}) {
  const bench = await HandoffBench.open(options);
  bench.sweep.start();
  return bench;
}

/** Makes the primaries answer every read with "not found" for three seconds. */
async function replyNotFound(bench: HandoffBench): Promise<void> {
  for (let elapsedMs = 0; elapsedMs < 3_000; elapsedMs += 100) {
    await bench.advance(100);
    for (const peer of bench.scripted.peers) for (const get of peer.gets) if (!get.isAnswered) get.reply(undefined);
  }
}

test('an orphan is handed off to the primaries and dropped once W have it', async (t) => {
  const bench = await openSweeping();
  bench.scripted.hold('cart', bench.objectOf('milk'), SLOT_OF_OTHERS);
  bench.peer(0).up = true;
  await bench.advance(3_000);
  t.deepEqual(sentTo(bench.peer(0)), [], 'one primary is not enough');
  bench.peer(1).up = true;
  await bench.advance(3_000);
  t.deepEqual(sentTo(bench.peer(0)), ['cart milk']);
  t.deepEqual(sentTo(bench.peer(1)), ['cart milk']);
  t.deepEqual(valuesOf(bench.held('cart')), ['milk']);
  for (const peer of bench.scripted.peers) acknowledge(peer);
  await bench.advance(1_000);
  t.is(bench.held('cart'), null);
  t.is(bench.counters.orphans_handed_over, 1);
});

test('an orphan stays if fewer than W primaries accept it', async (t) => {
  const bench = await openSweeping();
  bench.scripted.hold('cart', bench.objectOf('milk'), SLOT_OF_OTHERS);
  for (const peer of bench.scripted.peers) peer.up = true;
  await bench.advance(3_000);
  acknowledge(bench.peer(0));
  acknowledge(bench.peer(1), 1);
  acknowledge(bench.peer(2), 1);
  await bench.advance(10);
  t.deepEqual(valuesOf(bench.held('cart')), ['milk']);
  t.is(bench.counters.orphans_handed_over, 0);
});

test('with write-zones, an orphan stays until primaries in two zones have it', async (t) => {
  const bench = await openSweeping({ zones: ['b', 'a', 'a', 'b'], keyspace: { writeZones: 2 } });
  bench.scripted.hold('cart', bench.objectOf('milk'), SLOT_OF_OTHERS);
  const acceptAll = async () => {
    for (let step = 0; step < 200 && bench.held('cart') !== null; step++) {
      await bench.advance(500);
      for (const peer of bench.scripted.peers) acknowledge(peer);
    }
  };
  bench.peer(0).up = bench.peer(1).up = true;
  await acceptAll();
  t.is(sentTo(bench.peer(1))[0], 'cart milk');
  t.deepEqual(valuesOf(bench.held('cart')), ['milk']);
  bench.peer(2).up = true;
  await acceptAll();
  t.is(bench.held('cart'), null);
});

test('an orphan dropped while it awaits handoff is not sent', async (t) => {
  const bench = await openSweeping();
  const copy = bench.objectOf('milk');
  bench.scripted.hold('cart', copy, SLOT_OF_OTHERS);
  let hasLeft = false;
  bench.throttle.onAdmit = () => {
    const address = addressAt(partitionOfSlot(SLOT_OF_OTHERS), 0, 'cart');
    hasLeft ||= bench.scripted.node.replica.drop(address, versionFingerprint(copy), { stored: () => undefined });
    if (hasLeft) for (const peer of bench.scripted.peers) peer.up = true;
  };
  await bench.advance(10_000);
  t.true(hasLeft);
  t.deepEqual(bench.scripted.peers.flatMap(sentTo), []);
});

test('an orphan that changes during handoff stays until the new version is handed off', async (t) => {
  const bench = await openSweeping();
  bench.scripted.hold('cart', bench.objectOf('milk'), SLOT_OF_OTHERS);
  for (const peer of bench.scripted.peers) peer.up = true;
  await bench.advance(3_000);
  bench.scripted.hold('cart', bench.objectOf('bread'), SLOT_OF_OTHERS);
  for (const peer of bench.scripted.peers) acknowledge(peer);
  await bench.advance(500);
  t.deepEqual(valuesOf(bench.held('cart')), ['bread']);
  await bench.advance(3_000);
  t.deepEqual(sentTo(bench.peer(0)), ['cart milk', 'cart bread']);
  for (const peer of bench.scripted.peers) acknowledge(peer);
  await bench.advance(3_000);
  t.is(bench.held('cart'), null);
});

test('the orphan sweep skips hinted keys and keys that the node owns', async (t) => {
  const bench = await openSweeping();
  bench.putAsFallback(bench.peer(2), 'hinted', 'x');
  bench.scripted.hold('own', bench.objectOf('x'), SLOT_OF_OWN);
  bench.peer(0).up = true;
  bench.peer(1).up = true;
  await bench.advance(5_000);
  for (const peer of bench.scripted.peers) t.deepEqual(sentTo(peer), []);
  t.deepEqual(valuesOf(bench.held('hinted')), ['x']);
  t.deepEqual(bench.scripted.heldValues('own'), ['x']);
});

test('orphans of an earlier run are found in the store', async (t) => {
  const before = await HandoffBench.open();
  for (let i = 0; i < 200; i++) before.scripted.hold(`key ${i}`, before.objectOf('x'), SLOT_OF_OTHERS);
  await before.advance(500);
  const bench = await openSweeping({ disk: before.kill('process'), memoryBytesMax: 100_000 });
  for (const peer of bench.scripted.peers) peer.up = true;
  for (let i = 0; i < 1_000 && bench.counters.orphans_handed_over < 200; i++) {
    await bench.advance(10);
    for (const peer of bench.scripted.peers) acknowledge(peer);
  }
  t.is(bench.counters.orphans_handed_over, 200);
  t.is(bench.peer(0).puts.length, 200);
  await bench.advance(2_000);
  t.true(bench.scripted.opened.store.disk.rows.size < 20);
});

function reportRecentReaping({ scripted }: HandoffBench): void {
  const state = { bornMs: 1, downSinceMs: 1, servesSinceMs: 1, reapedMs: scripted.world.clock.nowMs() };
  for (const peer of scripted.peers) {
    serveNodeState(scripted.node.routes.partitionCount, () => state)(peer.id, Buffer.alloc(0), (response) => {
      peer.autoReply = () => response;
    });
  }
}

test('an old orphan unknown to all primaries is dropped, because its tombstone may have been reaped', async (t) => {
  const bench = await openSweeping();
  bench.scripted.hold('cart', bench.objectOf('milk'), SLOT_OF_OTHERS);
  bench.scripted.world.timers.skip(GRACE_MS + 60_000);
  reportRecentReaping(bench);
  bench.peer(0).up = true;
  bench.peer(1).up = true;
  await bench.advance(3_000);
  await replyNotFound(bench);
  t.deepEqual(valuesOf(bench.held('cart')), ['milk'], 'the third may know of it');
  bench.peer(2).up = true;
  await bench.advance(3_000);
  await replyNotFound(bench);
  t.is(bench.held('cart'), null);
  for (const peer of bench.scripted.peers) t.deepEqual(sentTo(peer), []);
  t.like(bench.counters, { orphans_forgotten: 1, orphans_handed_over: 0 });
});

test('an old orphan is handed off if a primary has the key', async (t) => {
  const bench = await openSweeping();
  bench.scripted.hold('cart', bench.objectOf('milk'), SLOT_OF_OTHERS);
  bench.scripted.world.timers.skip(GRACE_MS + 60_000);
  for (const peer of bench.scripted.peers) peer.up = true;
  await bench.advance(3_000);
  bench.peer(0).gets[0]?.reply(undefined);
  bench.peer(1).gets[0]?.replySame();
  bench.peer(2).gets[0]?.fail('timeout');
  await bench.advance(10);
  for (const peer of bench.scripted.peers) t.deepEqual(sentTo(peer), ['cart milk']);
});

test('an old orphan is handed off if a primary has an older version, and dropped if the key was recreated', async (t) => {
  const bench = await openSweeping();
  const older = bench.objectOf('bread');
  bench.scripted.hold('cart', bench.objectOf('milk'), SLOT_OF_OTHERS);
  bench.scripted.hold('list', bench.objectOf('eggs'), SLOT_OF_OTHERS);
  bench.scripted.world.timers.skip(GRACE_MS + 60_000);
  reportRecentReaping(bench);
  const dot = { actor: actorNamed('b'), counter: counterAt(bench.scripted.world) };
  const newer = objectWith({ ...dot, value: 'since it was forgotten' });
  for (const peer of bench.scripted.peers) peer.up = true;
  for (let elapsedMs = 0; elapsedMs < 3_000; elapsedMs += 100) {
    await bench.advance(100);
    for (const peer of bench.scripted.peers) {
      for (const get of peer.gets) if (!get.isAnswered) get.reply(get.key === 'cart' ? older : newer);
    }
  }
  for (const peer of bench.scripted.peers) t.deepEqual(sentTo(peer), ['cart milk']);
  t.is(bench.held('list'), null);
  t.is(bench.counters.orphans_forgotten, 1);
});

test('an old orphan is dropped if a tombstone on a primary supersedes it', async (t) => {
  const bench = await openSweeping();
  const milk = bench.objectOf('milk');
  bench.scripted.hold('cart', milk, SLOT_OF_OTHERS);
  bench.scripted.world.timers.skip(GRACE_MS + 60_000);
  for (const peer of bench.scripted.peers) peer.up = true;
  await bench.advance(3_000);
  const { clock, siblings } = decodeObject(milk);
  const deleted = siblings.map((sibling) => ({ ...sibling, tombstone: true, value: Buffer.alloc(0) }));
  bench.peer(0).gets[0]?.reply(encodeObject({ clock, siblings: deleted }));
  bench.peer(1).gets[0]?.replySame();
  bench.peer(2).gets[0]?.reply(undefined);
  await bench.advance(10);
  for (const peer of bench.scripted.peers) t.deepEqual(sentTo(peer), []);
  t.is(bench.held('cart'), null);
  t.is(bench.counters.orphans_forgotten, 1);
});

test('the orphan sweep logs read failures and continues until the node stops', async (t) => {
  const bench = await openSweeping();
  bench.scripted.hold('cart', bench.objectOf('milk'), SLOT_OF_OTHERS);
  bench.scripted.opened.store.failReads = 'bad block';
  await bench.advance(2_000);
  t.true(bench.scripted.world.log.errors().includes('a partition could not be swept for orphans'));
  bench.scripted.opened.store.failReads = undefined;
  for (const peer of bench.scripted.peers) peer.up = true;
  await bench.advance(3_000);
  t.deepEqual(sentTo(bench.peer(0)), ['cart milk']);
  for (const peer of bench.scripted.peers) for (const put of peer.puts) put.fail('unreachable');
  await t.notThrowsAsync(bench.stop());
});

test('the orphan sweep does not read empty partitions', async (t) => {
  const bench = await openSweeping();
  bench.scripted.opened.store.failReads = 'bad block';
  await bench.advance(10_000);
  t.deepEqual(bench.scripted.world.log.errors(), []);
  bench.scripted.opened.store.failReads = undefined;
  await t.notThrowsAsync(bench.stop());
});
