import test from 'ava';
import { KeyQueue } from '../../../../../server/migration/to-redis/key-queue.js';

test('each key comes once, and is not copied twice at a time', async (t) => {
  const due = new KeyQueue();
  due.add('a', 1);
  due.add('b', 2);
  due.add('a', 3);
  t.is(await due.take(), 'a');
  due.add('a', 4);
  t.is(await due.take(), 'b');
  t.is(due.size, 3);
  const next = due.take();
  due.complete('b');
  due.complete('a');
  t.is(await next, 'a');
  due.complete('a');
  t.is(due.size, 0);
});

test('the lag is that of the key that has waited longest, queued or in flight', async (t) => {
  const due = new KeyQueue();
  t.is(due.sinceMs, Number.POSITIVE_INFINITY);
  due.add('a', 1);
  due.add('b', 2);
  const first = await due.take();
  t.is(due.sinceMs, 1);
  due.complete(first ?? '');
  t.is(due.sinceMs, 2);
});

test('closing the queue wakes the workers that wait', async (t) => {
  const due = new KeyQueue();
  const waiting = [due.take(), due.take()];
  due.close();
  t.deepEqual(await Promise.all(waiting), [undefined, undefined]);
});
