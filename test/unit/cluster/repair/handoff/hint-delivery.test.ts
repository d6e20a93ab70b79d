import test from 'ava';
import { BUFFER, FSYNC, LOG } from '../../../../../cluster/storage/replica/replica.js';
import { valuesOf } from '../../../fake-peer.js';
import { SLOT_OF_OTHERS } from '../../../scripted-node.js';
import { acknowledge, HandoffBench, sentTo } from './handoff-bench.js';

test('a fallback delivers a hint once its target is reachable, and drops the object when acknowledged', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(0);
  bench.putAsFallback(target, 'cart', 'milk');
  await bench.advance(5_000);
  t.deepEqual(sentTo(target), []);
  target.setReachable(true);
  await bench.advance(5);
  t.deepEqual(sentTo(target), ['cart milk']);
  t.like(bench.hints.byTarget()[0], { target: target.id, count: 1, delivering: true });
  t.deepEqual(valuesOf(bench.held('cart')), ['milk']);
  acknowledge(target);
  await bench.advance(1_000);
  t.is(bench.hints.count, 0);
  t.is(bench.hints.bytes, 0);
  t.is(bench.held('cart'), null);
  t.like(bench.counters, { hints_kept: 1, hints_delivered: 1 });
});

test('a key that is written while it is delivered is delivered again', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(0);
  bench.putAsFallback(target, 'cart', 'milk');
  target.setReachable(true);
  await bench.advance(5);
  bench.putAsFallback(target, 'cart', 'bread');
  acknowledge(target);
  await bench.advance(5);
  t.deepEqual(sentTo(target), ['cart milk', 'cart bread']);
  t.is(bench.hints.count, 1);
  acknowledge(target);
  await bench.advance(1_000);
  t.is(bench.hints.count, 0);
  t.is(bench.held('cart'), null);
});

test('an object that changes during delivery without a new hint is delivered again', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(0);
  bench.putAsFallback(target, 'cart', 'milk');
  target.setReachable(true);
  await bench.advance(5);
  bench.scripted.hold('cart', bench.objectOf('repaired'), SLOT_OF_OTHERS);
  acknowledge(target);
  await bench.advance(5);
  t.deepEqual(sentTo(target), ['cart milk', 'cart repaired']);
});

test('a fallback keeps an object until all its targets have it', async (t) => {
  const bench = await HandoffBench.open();
  const [first, second] = [bench.peer(0), bench.peer(1)];
  bench.putAsFallback(first, 'cart', 'milk');
  bench.putAsFallback(second, 'cart', 'milk');
  await bench.advance(200);
  first.setReachable(true);
  await bench.advance(5);
  acknowledge(first);
  await bench.advance(5_000);
  t.is(bench.hints.count, 1);
  t.deepEqual(valuesOf(bench.held('cart')), ['milk']);
  second.setReachable(true);
  await bench.advance(5);
  acknowledge(second);
  await bench.advance(500);
  t.is(bench.held('cart'), null);
});

test('a delivered object is dropped only after it has reached the store', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(0);
  target.setReachable(true);
  bench.putAsFallback(target, 'cart', 'milk', BUFFER);
  await bench.advance(1_000);
  t.is(acknowledge(target), 1);
  bench.putAsFallback(target, 'other', 'x', BUFFER);
  await bench.advance(1);
  bench.scripted.opened.store.failWrites = 'disk full';
  await bench.advance(1_000);
  t.is(acknowledge(target), 1);
  await bench.advance(1_000);
  t.deepEqual(valuesOf(bench.held('other')), ['x'], 'the store does not have it');
  bench.scripted.opened.store.failWrites = undefined;
  await bench.advance(5_000);
  t.is(bench.held('other'), null);
  t.is(bench.held('cart'), null);
});

test('a primary delivers a write that another primary missed and keeps its own replica', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(1);
  bench.putAsPrimary(target, 'cart', 'milk');
  await bench.advance(1_000);
  target.setReachable(true);
  await bench.advance(5);
  t.deepEqual(sentTo(target), ['cart milk']);
  acknowledge(target);
  await bench.advance(5_000);
  t.is(bench.hints.count, 0);
  t.deepEqual(bench.scripted.heldValues('cart'), ['milk']);
});

test('a hint for a node that stayed reachable is delivered in about a second', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(1);
  target.up = true;
  bench.putAsPrimary(target, 'cart', 'milk');
  await bench.advance(1_100);
  t.deepEqual(sentTo(target), ['cart milk']);
});

test('hints are delivered with the durability of the keyspace, and at least log', async (t) => {
  for (const [durability, expected] of [
    ['buffer', LOG],
    ['log', LOG],
    ['fsync-one', LOG],
    ['fsync', FSYNC],
  ] as const) {
    const bench = await HandoffBench.open({ keyspace: { durability } });
    bench.putAsFallback(bench.peer(0), 'cart', 'milk');
    bench.peer(0).setReachable(true);
    await bench.advance(5);
    t.is(bench.peer(0).puts[0]?.durability, expected, durability);
  }
});

test('hint delivery does not keep polling a stopped throttle', async (t) => {
  const bench = await HandoffBench.open();
  bench.putAsFallback(bench.peer(0), 'k', 'x');
  await bench.advance(200);
  bench.throttle.stopped = true;
  bench.peer(0).setReachable(true);
  await bench.advance(5_000);
  t.is(bench.throttle.admitted.length, 1);
  t.deepEqual(bench.peer(0).puts, []);
});

test('hints are sent in throttled slices, one slice at a time', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(0);
  for (let i = 0; i < 150; i++) bench.putAsFallback(target, `key ${i}`, 'x');
  await bench.advance(200);
  target.setReachable(true);
  await bench.advance(5);
  t.deepEqual(bench.throttle.admitted, [['hints', 64]]);
  t.is(target.puts.length, 64);
  const inFlight: number[] = [];
  for (let waiting = acknowledge(target); waiting > 0; waiting = acknowledge(target)) {
    inFlight.push(waiting);
    await bench.advance(5);
  }
  t.deepEqual(inFlight, [64, 64, 22]);
  t.is(bench.counters.hints_delivered, 150);
});

test('hint delivery limits the large objects in flight', async (t) => {
  const bench = await HandoffBench.open({ memoryBytesMax: 100_000_000 });
  const target = bench.peer(0);
  for (let i = 0; i < 6; i++) bench.putAsFallback(target, `key ${i}`, 'x'.repeat(2_000_000));
  await bench.advance(200);
  target.setReachable(true);
  const inFlight: number[] = [];
  await bench.advance(5);
  for (let waiting = acknowledge(target); waiting > 0; waiting = acknowledge(target)) {
    inFlight.push(waiting);
    await bench.advance(5);
  }
  t.deepEqual(inFlight, [2, 2, 2]);
});

test('hint delivery backs off from a failing target until it reconnects', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(0);
  for (let i = 0; i < 100; i++) bench.putAsFallback(target, `key ${i}`, 'x');
  target.setReachable(true);
  let requests = 0;
  for (let second = 0; second < 120; second++) {
    await bench.advance(1_000);
    requests += acknowledge(target, 1);
  }
  t.true(requests >= 5 * 64 && requests <= 9 * 64, `${requests} requests in two minutes`);
  t.is(bench.hints.count, 100);
  target.setReachable(false);
  target.setReachable(true);
  for (let slice = 0; slice < 3; slice++) {
    await bench.advance(5);
    acknowledge(target);
  }
  await bench.advance(5);
  t.is(bench.hints.count, 0);
});

test('an object that the target refuses does not hold up the others', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(0);
  for (const key of ['a', 'bad', 'c']) bench.putAsFallback(target, key, 'x');
  target.setReachable(true);
  await bench.advance(5);
  for (const put of target.puts) put.reply(put.key === 'bad' ? 2 : 0);
  await bench.advance(500);
  t.is(bench.hints.count, 1);
  t.is(target.puts.length, 3);
  await bench.advance(10_000);
  t.deepEqual(sentTo(target).slice(3), ['bad x']);
});

test('hint delivery resumes when its target reconnects', async (t) => {
  const bench = await HandoffBench.open();
  const target = bench.peer(0);
  for (let i = 0; i < 100; i++) bench.putAsFallback(target, `key ${i}`, 'x');
  target.setReachable(true);
  await bench.advance(5);
  target.setReachable(false);
  for (const put of target.puts) put.fail('unreachable');
  await bench.advance(500);
  t.is(bench.hints.byTarget()[0]?.delivering, false);
  t.is(bench.hints.count, 100);
  target.setReachable(true);
  for (let slice = 0; slice < 3; slice++) {
    await bench.advance(5);
    acknowledge(target);
  }
  await bench.advance(5);
  t.is(bench.hints.count, 0);
});
