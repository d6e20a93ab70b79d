/** Tests what a node with a memory limit does when it is full, and while another node is away. */
import test from 'ava';
import { byMode, SEED } from '../../run-mode.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { simulateOrder } from './order/run.js';
import { isPurged } from './workloads/evicted-keys.js';
import { limitMemory, refill, SHAPES, WRITERS } from './workloads/full-memory.js';

const SECOND_US = 1_000_000;
const VALUE = '.'.repeat(1_500);

for (const [at, shape] of SHAPES.entries()) {
  test.serial(`a memory node accepts as much data as was just removed, in shape ${at}`, async (t) => {
    await onHealthyCluster(1, SEED, async (stage) => {
      await limitMemory(stage);
      const client = await stage.connect();
      for (const removal of shape.removals('', 1).keys())
        await refill(stage, client, shape, removal, WRITERS[(at + removal) % WRITERS.length]);
      t.deepEqual(stage.cluster.small.violations, []);
    });
  });
}

test.serial('a memory node that is full of live data rejects growth, also while keys expire', async (t) => {
  await onHealthyCluster(1, SEED, async (stage) => {
    await limitMemory(stage);
    stage.excuses = ({ error }) => error?.startsWith('OOM') === true;
    const client = await stage.connect();
    for (let at = 0; at < 40; at++) await client.call('SET', `brief${at}`, 'v', 'PX', 500 * (at + 1));
    const errors = new Set<string | undefined>();
    for (let at = 0; at < 300; at++) {
      errors.add((await client.call('SET', `k${at}`, VALUE)).error?.slice(0, 3));
      await stage.sleep(30_000);
    }
    t.deepEqual([...errors], [undefined, 'OOM']);
    const space = client.machine.node?.replica.space;
    t.true(space !== undefined && space.bytes - space.deadBytes < 203_000, `${space?.bytes}`);
    t.is((await client.call('DEL', 'k0', 'k1', 'k2')).value, 3);
    t.is((await client.call('SET', 'again', VALUE)).value, 'OK');
  });
});

for (let seed = 1; seed <= byMode(3, 20); seed++) {
  test.serial(
    `a cache purges tombstones while a node is away, and no old value returns, with seed ${seed}`,
    async (t) => {
      const { violations } = await simulateOrder({ seed, orderWorkload: 'cacheOutage', orderEvent: 'nothing' });
      t.deepEqual(violations, []);
    },
  );
}

test.serial('EXEC aborts if a watched key was created, deleted and purged while its node was paused', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const { machines } = stage.cluster.small;
    for (const machine of machines)
      await stage.callAt(machine, ['CONFIG', 'SET', 'maxmemory', '1gb', 'maxmemory-policy', 'allkeys-lru']);
    const [watcher, writer] = await Promise.all(machines.map((machine) => stage.connect([machine])));
    const touch = async (key: string): Promise<void> => {
      await writer.call('SET', key, 'v');
      await writer.call('DEL', key);
      await stage.sleep(10 * SECOND_US);
    };
    await watcher.call('WATCH', '{tag}k');
    watcher.machine.freeze(30 * SECOND_US);
    await stage.sleep(5 * SECOND_US);
    await touch('{tag}first');
    await touch('{tag}k');
    t.true(isPurged(stage, '{tag}k'));
    await stage.sleep(10 * SECOND_US);
    t.is((await watcher.multi([['PING']])).value, null);
  });
});

test.serial('purges add no writers to a large collection', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const { machines, cluster } = stage.cluster.small;
    for (const machine of machines)
      await stage.callAt(machine, ['CONFIG', 'SET', 'maxmemory', '1gb', 'maxmemory-policy', 'allkeys-lru']);
    const client = await stage.connect();
    await client.call('HSET', 'cart', 'body', 'x'.repeat(17_000));
    const writers: unknown[] = [];
    for (let round = 0; round < 12; round++) {
      await client.call('HSET', 'cart', round, 1);
      await client.call('HDEL', 'cart', round - 1);
      await stage.sleep(3 * SECOND_US);
      writers.push(client.machine.node?.replica.elements.clock(cluster.addressOf('cart')).size);
    }
    t.is(writers.at(-1), writers[4]);
  });
});
