import test from 'ava';
import { SliceQueue } from '../../../../cluster/background/slice-queue.js';
import type { BackgroundWork } from '../../../../cluster/background/throttle.js';

const resolve = (): void => undefined;

/** Dequeues `takes` slices and returns the number of keys served per kind of work. */
function served(queue: SliceQueue, takes: number, requeue: boolean): Map<BackgroundWork, number> {
  const keys = new Map<BackgroundWork, number>();
  for (let i = 0; i < takes; i++) {
    const slice = queue.take();
    if (slice === undefined) break;
    keys.set(slice.work, (keys.get(slice.work) ?? 0) + slice.units);
    if (requeue) queue.add(slice);
  }
  return keys;
}

test('slices of one kind of work run in FIFO order', (t) => {
  const queue = new SliceQueue();
  for (const units of [3, 1, 2]) queue.add({ work: 'hints', units, resolve });
  t.deepEqual([queue.take()?.units, queue.take()?.units, queue.take()?.units], [3, 1, 2]);
  t.true(queue.isEmpty);
  t.is(queue.take(), undefined);
});

test('kinds of work get equal numbers of keys, not of slices', (t) => {
  const queue = new SliceQueue();
  queue.add({ work: 'hints', units: 100, resolve });
  queue.add({ work: 'exchange', units: 10, resolve });
  queue.add({ work: 'reaping', units: 1, resolve });
  const keys = served(queue, 11_100, true);
  for (const work of ['hints', 'exchange', 'reaping'] as const) {
    t.true(Math.abs((keys.get(work) ?? 0) - 10_000) <= 100, `${work}: ${keys.get(work)}`);
  }
});

test('queueing many slices does not increase the share of a kind of work', (t) => {
  const queue = new SliceQueue();
  for (let i = 0; i < 1000; i++) queue.add({ work: 'transfer', units: 10, resolve });
  queue.add({ work: 'hints', units: 10, resolve });
  t.true(served(queue, 2, false).has('hints'));
});

test('a kind of work earns no credit while idle', (t) => {
  const queue = new SliceQueue();
  queue.add({ work: 'exchange', units: 10, resolve });
  served(queue, 1000, true);
  queue.add({ work: 'hints', units: 10, resolve });
  const keys = served(queue, 100, true);
  t.true(Math.abs((keys.get('hints') ?? 0) - 500) <= 10);
});
