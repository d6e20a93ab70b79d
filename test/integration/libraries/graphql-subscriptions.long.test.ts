/** Tests GraphQL subscriptions over graphql-redis-subscriptions. */
import test, { type ExecutionContext } from 'ava';
import { RedisPubSub } from 'graphql-redis-subscriptions';
import { cluster } from '../shared-cluster.js';

function open(t: ExecutionContext, index: number): RedisPubSub {
  const pubsub = new RedisPubSub({ connection: { host: '127.0.0.1', port: cluster.node(index).port } });
  t.teardown(() => pubsub.close());
  return pubsub;
}

test('graphql-subscriptions: a subscriber receives what is published through another node', async (t) => {
  const [first, second] = [open(t, 0), open(t, 1)];
  const received: unknown[] = [];
  const id = await first.subscribe('comments', (comment) => received.push(comment));
  const all = first.asyncIterator<unknown>('posts.*', { pattern: true });
  const next = all.next();
  // `next()` subscribes to the pattern. Once this later subscription is confirmed, the pattern is active too.
  await first.subscribe('ready', () => undefined);
  await second.publish('comments', { text: 'hello' });
  await second.publish('posts.new', { title: 'news' });
  t.deepEqual(await next, { value: { title: 'news' }, done: false });
  t.deepEqual(received, [{ text: 'hello' }]);
  first.unsubscribe(id);
  await all.return?.();
});
