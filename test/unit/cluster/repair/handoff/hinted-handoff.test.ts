import test from 'ava';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { hintKey, STORAGE_KIND } from '../../../../../cluster/storage/disk/layout.js';
import { BUFFER, FSYNC, LOG } from '../../../../../cluster/storage/replica/replica.js';
import { addressAt } from '../../../address-at.js';
import { valuesOf } from '../../../fake-peer.js';
import { partitionOfSlot, SLOT_OF_OTHERS } from '../../../scripted-node.js';
import { acknowledge, HandoffBench, sentTo } from './handoff-bench.js';

const PARTITION = partitionOfSlot(SLOT_OF_OTHERS);
const NON_MEMBER = 'f'.repeat(40) as NodeId;
const NOOP_WAITER = { stored: () => undefined };

test('a hint is in the log before it is acknowledged, and outlives the process', async (t) => {
  const before = await HandoffBench.open({ storeLatencyMs: 10 });
  const acknowledgement = before.putAsFallback(before.peer(0), 'cart', 'milk', LOG);
  t.is(acknowledgement.answer, 'waiting');
  await before.advance(150);
  t.is(acknowledgement.answer, 'stored');
  const after = await HandoffBench.open({ disk: before.kill('process') });
  t.is(after.hints.count, 1);
  after.peer(0).setReachable(true);
  await after.advance(10);
  t.deepEqual(sentTo(after.peer(0)), ['cart milk']);
  acknowledge(after.peer(0));
  await after.advance(1_000);
  const restarted = await HandoffBench.open({ disk: after.kill('process') });
  t.is(restarted.hints.count, 0);
});

test('a hint with fsync durability survives a power loss', async (t) => {
  const before = await HandoffBench.open();
  const [logged, synced] = [before.peer(0), before.peer(1)];
  const first = before.putAsFallback(synced, 'cart', 'milk', LOG);
  await before.advance(5);
  t.is(first.answer, 'stored');
  const second = before.putAsFallback(synced, 'cart', 'bread', FSYNC);
  t.is(second.answer, 'waiting', 'a row in the log is not enough');
  await before.advance(5);
  t.is(second.answer, 'stored');
  t.is(before.putAsFallback(synced, 'cart', 'eggs', FSYNC).answer, 'stored');
  before.putAsFallback(logged, 'other', 'x', LOG);
  await before.advance(5);
  const after = await HandoffBench.open({ disk: before.kill('power') });
  t.deepEqual(
    after.hints.byTarget().map(({ target, count }) => [target, count]),
    [[synced.id, 1]],
  );
});

test('a second hint for a key writes no row and keeps the first timestamp', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(0);
  const sinceMs = bench.scripted.world.clock.nowMs();
  bench.putAsFallback(target, 'cart', 'milk');
  await bench.advance(1_000);
  bench.scripted.opened.store.failWrites = 'disk full';
  t.is(bench.putAsFallback(target, 'cart', 'bread').answer, 'stored');
  t.like(bench.hints.byTarget()[0], { count: 1, oldestMs: sinceMs });
  t.is(bench.counters.hints_kept, 1);
});

test('hints over the size limit are dropped and counted, but the write succeeds', async (t) => {
  // Each hint takes about 240 bytes.
  const bench = await HandoffBench.open({ hints: { bytesMax: 1_000 } });
  const answers = ['k1', 'k2', 'k3', 'k4', 'k5', 'k6'].map((key) => bench.putAsFallback(bench.peer(0), key, 'x'));
  await bench.advance(5);
  t.true(answers.every(({ answer }) => answer === 'stored'));
  t.is(bench.hints.count, 4);
  t.true(bench.hints.bytes <= 1_000);
  t.like(bench.counters, { hints_kept: 4, hints_dropped_full: 2 });
  t.deepEqual(valuesOf(bench.held('k6')), ['x']);
  // Restarting with a lower limit drops the excess hints.
  const after = await HandoffBench.open({ disk: bench.kill('process'), hints: { bytesMax: 500 } });
  t.is(after.hints.count, 2);
  t.is(after.counters.hints_dropped_full, 2);
});

test('hints older than the window are dropped and counted, but their objects stay', async (t) => {
  const bench = await HandoffBench.open({ hints: { windowMs: 10_000 } });
  bench.putAsFallback(bench.peer(0), 'old', 'x');
  await bench.advance(8_000);
  bench.putAsFallback(bench.peer(0), 'young', 'x');
  t.is(bench.hints.count, 2);
  await bench.advance(4_000);
  t.is(bench.hints.count, 1);
  t.like(bench.counters, { hints_dropped_old: 1 });
  t.deepEqual(valuesOf(bench.held('old')), ['x']);
  const after = await HandoffBench.open({ disk: bench.kill('process') });
  t.is(after.hints.count, 1);
});

test('dropped hints are logged once a minute, with their count', async (t) => {
  const bench = await HandoffBench.open({ hints: { windowMs: 1_000 } });
  for (let k = 0; k < 60; k++) {
    bench.putAsFallback(bench.peer(0), `key ${k}`, 'x');
    await bench.advance(1_000);
  }
  await bench.advance(60_000);
  const logged = bench.scripted.world.log.lines.filter(
    ({ message }) => message === 'hints were dropped: older than the window',
  );
  t.is(logged.length, 2);
  t.is(
    logged.reduce((sum, { fields }) => sum + Number(fields.dropped), 0),
    60,
  );
  t.is(bench.counters.hints_dropped_old, 60);
});

test('a node that was down for longer than the hint window does not deliver its hints', async (t) => {
  const before = await HandoffBench.open();
  before.putAsFallback(before.peer(0), 'cart', 'milk');
  await before.advance(150);
  const bench = await HandoffBench.open({ disk: before.kill('process'), wallMs: 4_000_000 });
  bench.peer(0).setReachable(true);
  await bench.advance(1_000);
  t.deepEqual(sentTo(bench.peer(0)), []);
  t.is(bench.counters.hints_dropped_old, 1);
});

test('hints for non-members are dropped, including those loaded at startup', async (t) => {
  const bench = await HandoffBench.open();
  t.is(bench.hints.keep(NON_MEMBER, addressAt(PARTITION, 0, 'k'), LOG, NOOP_WAITER), 0);
  t.is(bench.counters.hints_dropped_stranger, 1);
  const key = hintKey({ target: NON_MEMBER, address: addressAt(PARTITION, 0, 'k') });
  const damaged = key.subarray(0, 9);
  await new Promise<void>((resolve) => {
    const writes = [key, damaged].map((row) => ({ key: row, value: Buffer.alloc(8) }));
    bench.scripted.opened.store.write(writes, false, () => resolve());
    void bench.advance(5);
  });
  const after = await HandoffBench.open({ disk: await bench.stop() });
  t.is(after.hints.count, 0);
  t.is(after.counters.hints_dropped_stranger, 1);
  t.deepEqual(after.scripted.world.log.errors(), ['a stored hint is damaged']);
});

test('a hint whose object is not there is dropped', async (t) => {
  const bench = await HandoffBench.open();
  bench.hints.note(bench.peer(0).id, addressAt(PARTITION, 0, 'nothing'));
  bench.peer(0).setReachable(true);
  await bench.advance(5);
  t.is(bench.hints.count, 0);
  t.like(bench.counters, { hints_delivered: 0, hints_dropped_gone: 1 });
});

test('a failed hint write is reported to its waiter and retried', async (t) => {
  const bench = await HandoffBench.open();
  bench.scripted.opened.store.failWrites = 'disk full';
  const failed = bench.putAsFallback(bench.peer(0), 'cart', 'milk');
  bench.hints.note(bench.peer(0).id, addressAt(PARTITION, 0, 'noted'));
  await bench.advance(1_000);
  t.is(failed.answer, 'StoreFailed');
  const failedAgain = bench.putAsFallback(bench.peer(0), 'cart', 'bread');
  await bench.advance(10);
  t.is(failedAgain.answer, 'StoreFailed', 'fails without waiting for the retry');
  bench.scripted.opened.store.failWrites = undefined;
  const stored = bench.putAsFallback(bench.peer(0), 'cart', 'eggs');
  await bench.advance(10);
  t.is(stored.answer, 'stored');
  await bench.advance(10_000);
  const after = await HandoffBench.open({ disk: bench.kill('process') });
  t.is(after.hints.count, 2);
});

test('hints created and delivered during a store failure leave no write backlog', async (t) => {
  const bench = await HandoffBench.open();
  const { store } = bench.scripted.opened;
  const target = bench.peer(0);
  bench.putAsFallback(target, 'before', 'x');
  await bench.advance(200);
  store.failWrites = 'disk full';
  target.setReachable(true);
  for (let i = 0; i < 50; i++) {
    bench.putAsFallback(target, 'cart', `version ${i}`);
    for (let waited = 0; bench.hints.count > 0 && waited < 200; waited++) {
      await bench.advance(20);
      acknowledge(target);
    }
  }
  await bench.advance(10);
  t.is(bench.hints.count, 0);
  t.is(bench.counters.hints_delivered, 51);
  store.failWrites = undefined;
  let rows = 0;
  const write = store.write.bind(store);
  store.write = (writes, sync, done) => {
    rows += writes.filter(({ key }) => key[0] === STORAGE_KIND.hint).length;
    write(writes, sync, done);
  };
  await bench.advance(10_000);
  t.true(rows <= 3, `${rows} rows`);
  const after = await HandoffBench.open({ disk: bench.kill('process') });
  t.is(after.hints.count, 0);
});

test('hints that cannot be read at startup are loaded later without loss', async (t) => {
  const before = await HandoffBench.open();
  before.putAsFallback(before.peer(0), 'cart', 'milk');
  await before.advance(150);
  const bench = await HandoffBench.open({ disk: before.kill('process'), failReads: 'bad block' });
  bench.peer(0).setReachable(true);
  await bench.advance(2_000);
  t.is(bench.hints.loaded, false);
  bench.scripted.opened.store.failReads = undefined;
  await bench.advance(6_000);
  t.is(bench.hints.loaded, true);
  t.deepEqual(sentTo(bench.peer(0)), ['cart milk']);
});

test('a graceful shutdown stores all hints, even during a delivery', async (t) => {
  const before = await HandoffBench.open();
  const target = before.peer(0);
  for (let i = 0; i < 100; i++) before.putAsFallback(target, `key ${i}`, 'x', BUFFER);
  target.setReachable(true);
  await before.advance(5);
  t.is(target.puts.length, 64);
  target.setReachable(false);
  for (const put of target.puts) put.fail('unreachable');
  before.hints.note(target.id, addressAt(PARTITION, 0, 'last'));
  const after = await HandoffBench.open({ disk: await before.stop() });
  t.is(after.hints.count, 101);
});

test('hints are delivered to a new member and dropped when it leaves', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(0);
  bench.peers.remove(target);
  t.is(bench.putAsFallback(target, 'cart', 'milk').answer, 'stored');
  t.is(bench.hints.count, 0, 'the target is not a member');
  bench.peers.add(target);
  bench.putAsFallback(target, 'cart', 'eggs');
  bench.putAsFallback(bench.peer(1), 'cart', 'tea');
  t.is(bench.hints.count, 2);
  target.setReachable(true);
  await bench.advance(5);
  t.deepEqual(sentTo(target), ['cart tea']);
  bench.peers.remove(target);
  await bench.advance(5);
  t.is(bench.hints.count, 1);
  t.like(bench.counters, { hints_dropped_stranger: 2 });
  t.deepEqual(
    bench.hints.byTarget().map(({ target: id }) => id),
    [bench.peer(1).id],
  );
  acknowledge(target);
  await bench.stop();
});
