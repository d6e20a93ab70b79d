import test from 'ava';
import { TopicCounts } from '../../../../../cluster/services/pubsub/topics.js';

/** In these tests a pattern matches by prefix. */
const countsOf = (): TopicCounts => new TopicCounts((pattern) => (channel) => channel.startsWith(pattern));

test('receivers are the subscribers of the channel and of every matching pattern', (t) => {
  const counts = countsOf();
  counts.set({ kind: 'channel', name: 'ab', count: 2 });
  counts.set({ kind: 'pattern', name: 'a', count: 3 });
  counts.set({ kind: 'pattern', name: 'b', count: 5 });
  counts.set({ kind: 'shard', name: 'ab', count: 7 });
  t.is(counts.receivers('channel', 'ab'), 5);
  t.is(counts.receivers('channel', 'b'), 5);
  t.is(counts.receivers('channel', 'c'), 0);
  t.is(counts.receivers('shard', 'ab'), 7);
  t.is(counts.receivers('shard', 'a'), 0);
});

test('the latest subscriber count wins, and a topic without subscribers is removed', (t) => {
  const counts = countsOf();
  for (const kind of ['channel', 'pattern', 'shard'] as const) {
    counts.set({ kind, name: 'a', count: 1 });
    counts.set({ kind, name: 'a', count: 4 });
    t.is(counts.count({ kind, name: 'a' }), 4);
    t.deepEqual([...counts.names(kind)], ['a']);
    counts.set({ kind, name: 'a', count: 0 });
    t.is(counts.count({ kind, name: 'a' }), 0);
    t.deepEqual([...counts.names(kind)], []);
  }
  t.is(counts.receivers('channel', 'a'), 0);
});
