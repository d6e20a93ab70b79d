import test from 'ava';
import { KeyQueue } from '../../../../../server/migration/to-redis/key-queue.js';

test('the key queue deduplicates keys and never hands out one that is in flight', async (t) => {
  const queue = new KeyQueue();
  queue.add('a', 1);
  queue.add('b', 2);
  queue.add('a', 3);
  t.is(await queue.take(), 'a');
  queue.add('a', 4);
  t.is(await queue.take(), 'b');
  t.is(queue.size, 3);
  const next = queue.take();
  queue.complete('b');
  queue.complete('a');
  t.is(await next, 'a');
  queue.complete('a');
  t.is(queue.size, 0);
});

test('the lag is that of the key that has waited longest, queued or in flight', async (t) => {
  const queue = new KeyQueue();
  t.is(queue.sinceMs, Number.POSITIVE_INFINITY);
  queue.add('a', 1);
  queue.add('b', 2);
  const first = await queue.take();
  t.is(queue.sinceMs, 1);
  queue.complete(first ?? '');
  t.is(queue.sinceMs, 2);
});

test('closing the queue wakes the workers that wait', async (t) => {
  const queue = new KeyQueue();
  const waiting = [queue.take(), queue.take()];
  queue.close();
  t.deepEqual(await Promise.all(waiting), [undefined, undefined]);
});
