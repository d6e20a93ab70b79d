/** Tests what a node with a memory limit does when it is full, and while another node is absent. */
import test from 'ava';
import { BUFFER } from '../../../cluster/storage/replica/replica.js';
import { encodeReplacing, versionFingerprint } from '../../../cluster/versioning/encoded.js';
import { byMode, SEED } from '../../run-mode.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import type { Client } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { simulateOrder } from './order/run.js';
import type { Stage } from './stage.js';
import { isPurged } from './workloads/evicted-keys.js';
import { limitMemory, refill, SHAPES, WRITERS } from './workloads/full-memory.js';

const SECOND_US = 1_000_000;
const VALUE = '.'.repeat(1_500);

async function enableEviction(stage: Stage): Promise<void> {
  for (const machine of stage.cluster.small.machines)
    await stage.callAt(machine, ['CONFIG', 'SET', 'maxmemory', '1gb', 'maxmemory-policy', 'allkeys-lru']);
}

/** Creates and deletes the key, and leaves time to purge it. */
async function touch(stage: Stage, client: Client, key: string): Promise<void> {
  await client.call('SET', key, 'v');
  await client.call('DEL', key);
  await stage.sleep(10 * SECOND_US);
}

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
    `a cache purges tombstones while a node is absent, and no old value returns, with seed ${seed}`,
    async (t) => {
      const { violations } = await simulateOrder({ seed, orderWorkload: 'cacheOutage', orderEvent: 'nothing' });
      t.deepEqual(violations, []);
    },
  );
}

test.serial('a keyspace with W = 1 does not keep the tombstones of other keys during an outage', async (t) => {
  const { violations } = await simulateOrder({ seed: 2_000_029, orderWorkload: 'cacheOutage' });
  t.deepEqual(violations, []);
});

for (const watcherAt of [0, 1, 2]) {
  test.serial(`EXEC aborts if a watched key came and went while its node ${watcherAt} was paused`, async (t) => {
    await onHealthyCluster(3, SEED, async (stage) => {
      await enableEviction(stage);
      const { machines } = stage.cluster.small;
      const paused = machines[watcherAt];
      const watchers = await Promise.all(Array.from({ length: 5 }, () => stage.connect([paused])));
      const writer = await stage.connect(machines.filter((machine) => machine !== paused));
      for (const watcher of watchers) await watcher.call('WATCH', '{tag}k');
      paused.freeze(30 * SECOND_US);
      const resumedUs = stage.nowUs + 30 * SECOND_US;
      await stage.sleep(5 * SECOND_US);
      await touch(stage, writer, '{tag}first');
      await touch(stage, writer, '{tag}k');
      t.true(isPurged(stage, '{tag}k'));
      stage.excuses = () => true;
      // The first transactions begin before the node has noticed that its links are lost.
      const delaysUs = [-1_000, 100, 2_000, 50_000, 5 * SECOND_US];
      const execs = watchers.map(async (watcher, at) => {
        await stage.sleep(resumedUs + delaysUs[at] - stage.nowUs);
        return (await watcher.multi([['SET', '{tag}done', at]])).value ?? null;
      });
      t.deepEqual(await Promise.all(execs), [null, null, null, null, null]);
    });
  });
}

test.serial('purges add no writers to a large collection', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    await enableEviction(stage);
    const { cluster } = stage.cluster.small;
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

test.serial('a full memory node lets consumers pop while producers wait for the space', async (t) => {
  await onHealthyCluster(1, SEED, async (stage) => {
    await limitMemory(stage);
    stage.excuses = ({ error }) => error?.startsWith('OOM') === true;
    const [producer, consumer] = [await stage.connect(), await stage.connect()];
    while ((await producer.call('RPUSH', 'jobs', VALUE)).error === undefined);
    let isDone = false;
    const produced = (async () => {
      for (; !isDone; await stage.sleep(1_000)) await producer.call('RPUSH', 'jobs', VALUE);
    })();
    const beganUs = stage.nowUs;
    for (let left = 50; left > 0; left--) {
      await consumer.call('LPOP', 'jobs');
      await stage.sleep(5_000);
    }
    isDone = true;
    t.true(stage.nowUs - beganUs < SECOND_US / 2, `${stage.nowUs - beganUs} µs`);
    await produced;
  });
});

test.serial('a write fails after 30 seconds if the store stays full, although some keys expire', async (t) => {
  await onHealthyCluster(1, SEED, async (stage) => {
    await limitMemory(stage);
    stage.excuses = ({ error }) => error?.startsWith('OOM') === true;
    const client = await stage.connect();
    for (let at = 1; at <= 20; at++) await client.call('SET', `brief${at}`, 'v', 'EX', 10 * at);
    Object.assign(client.machine.node?.replica.storeMemory ?? {}, { roomBytes: -50_000 });
    await stage.sleep(SECOND_US);
    const { error, sentUs, endedUs } = await client.call('SET', 'k', 'v');
    t.regex(error ?? '', /^OOM/);
    t.true(endedUs - sentUs < 31 * SECOND_US, `${endedUs - sentUs} µs`);
  });
});

test.serial('a row of an absent node that arrives after the inventory keeps its tombstone', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    await enableEviction(stage);
    const { machines, cluster } = stage.cluster.small;
    const [absent, ...others] = machines;
    const client = await stage.connect(others);
    const address = cluster.addressOf('{tag}k');
    // A witness can take long to complete a large record, of which the sender has stored some rows.
    const written = { tombstone: false, expiryMs: 0, value: Buffer.from('v') };
    const row = encodeReplacing(undefined, Buffer.alloc(8, 1), absent.node?.hybridClock.next() ?? 0, written);
    const store = ({ node }: Machine): unknown =>
      node?.replica.merge(address, row, BUFFER, { stored: () => undefined });
    store(absent);
    absent.freeze(40 * SECOND_US);
    await stage.sleep(5 * SECOND_US);
    await touch(stage, client, '{tag}first');
    others.forEach(store);
    t.is((await client.call('DEL', '{tag}k')).value, 1);
    await stage.sleep(30 * SECOND_US);
    await stage.cluster.repair();
    t.deepEqual(await stage.readEverywhere('GET', '{tag}k'), []);
  });
});

test.serial('a fallback evicts the keys of a partition that has no reachable primary', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    await enableEviction(stage);
    const absent = stage.leaderOf('{tag}');
    absent.crash('process');
    stage.excuses = ({ error = '' }) => !error.startsWith('TRYAGAIN');
    await stage.sleep(5 * SECOND_US);
    const others = stage.cluster.small.machines.filter((machine) => machine !== absent);
    for (const { node } of others) node?.replica.setMemoryLimit(200_000);
    const client = await stage.connect(others);
    const replies = new Set<unknown>();
    for (let at = 0; at < 30; at++) {
      replies.add((await client.call('SET', `{tag}${at}`, VALUE.repeat(37))).value);
      await stage.sleep(200_000);
    }
    t.deepEqual([...replies], ['OK']);
    const { bytes } = client.machine.node?.replica.space ?? {};
    t.true(bytes !== undefined && bytes < 300_000, `${bytes}`);
  };
  await onHealthyCluster(2, SEED, play, { ...ROW, n: 1, r: 1, w: 1 });
});

test.serial('a cache keeps evicting during an outage, although large collections are being deleted', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    await enableEviction(stage);
    const [absent, ...others] = stage.cluster.small.machines;
    const client = await stage.connect(others);
    for (const { node } of others) node?.replica.setMemoryLimit(1_000_000);
    // These tombstones stay for the absent node, and take almost half of the limit.
    const keys = Array.from({ length: 200 }, (_, at) => `{tag}${at}${VALUE}`);
    for (const key of keys) await client.call('SET', key, 'v');
    absent.crash('process');
    stage.excuses = ({ error = '' }) => !/^(?:OOM|TRYAGAIN) /.test(error);
    await stage.sleep(5 * SECOND_US);
    await client.call('DEL', ...keys);
    let stalls = 0;
    for (let at = 0; at < 1_200; at++) {
      if (at % 30 === 0) await client.call('HSET', 'cart', 'body', 'x'.repeat(17_000));
      if (at % 30 === 15) await client.call('DEL', 'cart');
      const { sentUs, endedUs } = await client.call('SET', `{tag}new${at}`, VALUE);
      if (endedUs - sentUs > SECOND_US) stalls++;
      await stage.sleep(20_000);
    }
    t.is(stalls, 0);
  });
});

test.serial('WAIT ends when an absent node returns, although its key has expired meanwhile', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    await enableEviction(stage);
    const [absent, ...others] = stage.cluster.small.machines;
    const client = await stage.connect(others);
    absent.freeze(30 * SECOND_US);
    await stage.sleep(5 * SECOND_US);
    await touch(stage, client, '{tag}first');
    await client.call('SET', '{tag}k', 'v', 'PX', 500);
    t.is((await client.call('WAIT', 2, 25_000)).value, 2);
  });
});

test.serial('WAIT counts the replicas that purge a deleted key while it polls them', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    await enableEviction(stage);
    const { cluster, machines } = stage.cluster.small;
    const client = await stage.connect();
    const address = cluster.addressOf('k');
    for (let delayUs = 0; delayUs < 2_000; delayUs += 50) {
      await client.call('SET', 'k', 'v');
      await client.call('DEL', 'k');
      await stage.sleep(100_000);
      const waited = client.call('WAIT', 2, 1_000);
      await stage.sleep(delayUs);
      for (const { node } of machines) {
        const record = node?.replica.peek(address);
        if (record) node?.replica.drop(address, versionFingerprint(record), { stored: () => undefined }, true);
      }
      t.is((await waited).value, 2, `after ${delayUs} µs`);
    }
  });
});
