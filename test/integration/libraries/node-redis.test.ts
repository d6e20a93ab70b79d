/** Tests node-redis as a standalone client and as a cluster client. */
import { randomBytes } from 'node:crypto';
import test from 'ava';
import { RESP_TYPES, WatchError } from 'redis';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { longTest } from '../../long-test.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { connectClient, connectCluster, retryOnDisconnect } from './node-redis-clients.js';
import { runWithNodeKill } from './run-with-node-kill.js';

const VICTIM = 2;
const ITERATED = 500;
const ADDED_EACH = 5;

async function openClient(t: { teardown: (run: () => void) => void; fail: (text: string) => void }, index: number) {
  const client = await connectClient(cluster.node(index).port, (error) => t.fail(error.message));
  t.teardown(() => client.destroy());
  return client;
}

test.serial('node-redis: a plain client sets, gets, counts, expires and renames', async (t) => {
  const client = await openClient(t, 0);
  t.is(await client.set('plain:a', 'one', { expiration: { type: 'EX', value: 1000 }, condition: 'NX' }), 'OK');
  t.is(await client.set('plain:a', 'two', { condition: 'NX' }), null);
  t.is(await client.get('plain:a'), 'one');
  t.true((await client.ttl('plain:a')) > 900);
  t.is(await client.persist('plain:a'), 1);
  t.is(await client.ttl('plain:a'), -1);
  t.is(await client.append('plain:a', ' more'), 8);
  t.is(await client.getRange('plain:a', 4, -1), 'more');
  t.is(await client.incrBy('plain:n', 41), 41);
  t.is(await client.incr('plain:n'), 42);
  t.is(await client.incrByFloat('plain:n', 0.5), '42.5');
  t.is(await client.rename('plain:a', 'plain:b'), 'OK');
  t.deepEqual(await client.mGet(['plain:a', 'plain:b', 'plain:n']), [null, 'one more', '42.5']);
  t.is(await client.copy('plain:b', 'plain:a'), 1);
  t.is(await client.getDel('plain:a'), 'one more');
  t.is(await client.del(['plain:a', 'plain:b', 'plain:n']), 2);
});

test.serial('node-redis: binary values round-trip', async (t) => {
  const client = (await openClient(t, 1)).withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer });
  const value = randomBytes(10_000);
  await client.set('plain:bytes', value);
  t.deepEqual(await client.get('plain:bytes'), value);
});

longTest('node-redis: a scan through any node returns every key', async (t) => {
  const writer = await openClient(t, 0);
  const keys = Array.from({ length: ITERATED }, (_, index) => `iterated:${index}`);
  await Promise.all(keys.map((key) => writer.set(key, 'v')));
  for (const index of cluster.nodes.keys()) {
    const reader = await openClient(t, index);
    const found = new Set<string>();
    for await (const page of reader.scanIterator({ MATCH: 'iterated:*', COUNT: 50 })) {
      for (const key of page) found.add(key);
    }
    t.deepEqual([...found].sort(), [...keys].sort());
  }
  t.is(await writer.unlink(keys), ITERATED);
});

test.serial('node-redis: databases are isolated from each other', async (t) => {
  const client = await openClient(t, 0);
  await client.set('database', 'zero');
  await client.select(1);
  t.is(await client.get('database'), null);
  await client.set('database', 'one');
  await client.select(0);
  t.is(await client.get('database'), 'zero');
});

longTest('node-redis: concurrent commands are pipelined and answered in order', async (t) => {
  const client = await openClient(t, 0);
  const replies = await Promise.all(
    Array.from({ length: 1000 }, (_, index) => [client.set('plain:many', `${index}`), client.get('plain:many')]).flat(),
  );
  t.deepEqual(
    replies.filter((_, index) => index % 2 === 1),
    Array.from({ length: 1000 }, (_, index) => `${index}`),
  );
  const batch = await client.multi().set('plain:many', 'x').get('plain:many').incr('plain:one').execAsPipeline();
  t.deepEqual(batch, ['OK', 'x', 1]);
});

test.serial(
  'node-redis: a transaction runs, unless a watched key was changed by another client through another node',
  async (t) => {
    const client = await openClient(t, 0);
    const other = await openClient(t, 1);
    await client.watch('plain:x');
    t.deepEqual(await client.multi().set('plain:x', '1').incr('plain:x').exec(), ['OK', 2]);
    await client.watch('plain:x');
    await other.set('plain:x', '7');
    await t.throwsAsync(client.multi().set('plain:x', '8').exec(), { message: /watched keys has been changed/ });
    t.is(await client.get('plain:x'), '7');
  },
);

test.serial('node-redis: concurrent WATCH transactions on one key through all nodes lose no update', async (t) => {
  const clients = await Promise.all([0, 1, 2, 0, 1, 2].map((index) => openClient(t, index)));
  await Promise.all(
    clients.map(async (client) => {
      for (let added = 0; added < ADDED_EACH;) {
        await client.watch('watched:sum');
        const sum = Number(await client.get('watched:sum'));
        try {
          await client
            .multi()
            .set('watched:sum', `${sum + 1}`)
            .incr('watched:count')
            .exec();
          added++;
        } catch (error) {
          if (!(error instanceof WatchError)) throw error;
        }
      }
    }),
  );
  const sum = `${clients.length * ADDED_EACH}`;
  t.deepEqual(await clients[0]?.mGet(['watched:sum', 'watched:count']), [sum, sum]);
});

longTest('node-redis: a plain client keeps working while another node is killed and restarted', async (t) => {
  const client = await openClient(t, 0);
  await runWithNodeKill(cluster, VICTIM, async (index) => {
    await client.set(`kept:${index}`, `${index}`, { expiration: { type: 'PX', value: 1_000_000 } });
    t.is(await client.get(`kept:${index}`), `${index}`);
    t.is(await client.getEx(`kept:${index}`, { type: 'EX', value: 500 }), `${index}`);
    t.is(await client.del(`kept:${index}`), 1);
  });
});

longTest('node-redis: increments add up while a node is killed, except those in doubt', async (t) => {
  const client = await openClient(t, 0);
  let unknown = 0;
  let added = 0;
  await runWithNodeKill(cluster, VICTIM, async () => {
    try {
      await client.incr('kept:count');
      added++;
    } catch (error) {
      t.regex(String(error), /INDOUBT .* may still persist/);
      unknown++;
    }
  });
  const count = Number(await client.get('kept:count'));
  t.true(
    count >= added && count <= added + unknown,
    `the count is ${count}, with ${added} increments acknowledged and ${unknown} in doubt`,
  );
});

longTest('node-redis: a cluster client keeps working while a node is killed and restarted', async (t) => {
  // Ignore the error events for the broken connection.
  const client = await connectCluster(cluster.ports, () => undefined);
  t.teardown(() => client.destroy());
  t.is(client.slots.filter((slot) => slot !== undefined).length, 16384);
  await waitUntil('every node is the master of some slots again', READY_MS, async () => {
    const masters = new Set((await client.clusterSlots()).map(({ master }) => master.id));
    return masters.size === cluster.nodes.length || `only ${masters.size}`;
  });
  await runWithNodeKill(cluster, VICTIM, async (index) => {
    const [key, other] = [`cluster:{${index}}`, `cluster:{${index}}:other`];
    await retryOnDisconnect(() => client.set(key, `${index}`));
    t.is(await retryOnDisconnect(() => client.get(key)), `${index}`);
    t.deepEqual(await retryOnDisconnect(() => client.mGet([key, other])), [`${index}`, null]);
    await retryOnDisconnect(() => client.setRange(key, 0, 'first'));
    t.true((await retryOnDisconnect(() => client.get(key)))?.startsWith('first'));
  });
});
