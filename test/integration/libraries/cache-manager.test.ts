/** Tests cache-manager over Keyv and @keyv/redis, with one cache shared through different nodes. */
import KeyvRedis from '@keyv/redis';
import test, { type ExecutionContext } from 'ava';
import { type Cache, createCache } from 'cache-manager';
import { Keyv } from 'keyv';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { longTest } from '../../long-test.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { runWithNodeKill } from './run-with-node-kill.js';

const VICTIM = 2;
const TTL_MS = 600_000;

function open(t: ExecutionContext, index: number, namespace: string): Cache {
  const store = new KeyvRedis(`redis://127.0.0.1:${cluster.node(index).port}`);
  const keyv = new Keyv({ store, namespace });
  keyv.on('error', (error: Error) => t.fail(error.message));
  t.teardown(() => keyv.disconnect());
  // cache-manager runs with Keyv 6, which @keyv/redis requires, but declares the types of Keyv 5.
  return createCache({ stores: [keyv as unknown as Cache['stores'][number]], ttl: TTL_MS });
}

test.serial('cache-manager: a value cached through one node is readable through another', async (t) => {
  const [first, second] = [open(t, 0, 'shared'), open(t, 1, 'shared')];
  await first.set('user', { name: 'ada' });
  t.deepEqual(await second.get('user'), { name: 'ada' });
  const endMs = await second.ttl('user');
  t.true(endMs !== undefined && endMs > Date.now() && endMs <= Date.now() + TTL_MS);
  t.deepEqual(await second.mget(['user', 'nobody']), [{ name: 'ada' }, undefined]);
  t.true(await second.del('user'));
  t.is(await first.get('user'), undefined);
});

test.serial('cache-manager: wrap computes a value once, and again after expiry or clear', async (t) => {
  const [first, second] = [open(t, 0, 'wrapped'), open(t, 1, 'wrapped')];
  let computed = 0;
  const compute = (): number => ++computed;
  t.is(await first.wrap('sum', compute), 1);
  t.is(await second.wrap('sum', compute), 1);
  await second.set('sum', 0, 50);
  await waitUntil(
    'the value has expired',
    READY_MS,
    async () => (await first.get('sum')) === undefined || 'it still exists',
  );
  t.is(await first.wrap('sum', compute), 2);
  t.true(await second.clear());
  t.is(await first.wrap('sum', compute), 3);
});

longTest('cache-manager: the cache keeps working while a node is killed and restarted', async (t) => {
  const cache = open(t, 0, 'kept');
  await runWithNodeKill(cluster, VICTIM, async (index) => {
    t.is(await cache.wrap(`key:${index}`, () => index), index);
    t.is(await cache.wrap(`key:${index}`, () => -1), index);
    t.is(await cache.get(`key:${index}`), index);
  });
});
