/** Tests the cost and the availability of plain writes that a key's leader orders. */
import test from 'ava';
import { SEED } from '../../run-mode.js';
import { ROW } from '../fixtures/small-cluster.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { lockKey } from './lock-key.js';
import type { Stage } from './stage.js';

const DELAY_US = 10_000;

function keysOf(stage: Stage, count: number): string[] {
  return Array.from({ length: count }, () => stage.unique('key'));
}

test.serial('a SET at any primary takes one round trip, and survives the loss of its leader', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const { machines, network } = stage.cluster.small.cluster;
    for (const one of machines)
      for (const other of machines) if (one !== other) network.setDistance(one.host, other.host, DELAY_US);
    const [origin, leader, third] = machines;
    const keys = keysOf(stage, 30)
      .filter((key) => stage.leaderOf(key) === leader)
      .slice(0, 5);
    const client = await stage.connect([origin]);
    await client.call('INCR', keys[0]);
    network.stall(leader.host, third.host, 50 * DELAY_US);
    for (const { value, sentUs, endedUs } of await client.pipeline(keys.map((key) => ['SET', key, key]))) {
      t.is(value, 'OK');
      t.true(endedUs - sentUs < 3 * DELAY_US, `${endedUs - sentUs} µs`);
    }
    for (const machine of [leader, origin]) machine.crash('process');
    network.reset(leader.host, third.host);
    origin.start();
    await stage.sleep(10_000_000);
    t.deepEqual((await (await stage.connect([third])).call('MGET', ...keys)).value, keys);
  };
  await onHealthyCluster(3, SEED, play, { ...ROW, durability: 'log' });
});

test.serial('a SET whose origin cannot store it is acknowledged by the other two primaries', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const { machines, network } = stage.cluster.small.cluster;
    const [origin, leader, third] = machines;
    const key = keysOf(stage, 30).find((each) => stage.leaderOf(each) === leader) ?? '';
    const client = await stage.connect([origin]);
    await client.call('INCR', key);
    network.stall(leader.host, third.host, 50 * DELAY_US);
    const written = client.call('SET', key, 'a value that needs more space');
    await stage.sleep(150);
    origin.isDiskLow = true;
    t.is((await written).value, 'OK');
    t.is(stage.cluster.paths['plain put, completed by its origin'], 1);
    leader.crash('process');
    network.reset(leader.host, third.host);
    t.is((await (await stage.connect([third])).call('GET', key)).value, 'a value that needs more space');
  });
});

test.serial('an MSET needs only W nodes, as a SET does', async (t) => {
  await onHealthyCluster(5, SEED, async (stage) => {
    const [origin, , ...failing] = stage.cluster.small.machines;
    const client = await stage.connect([origin]);
    for (const machine of failing) machine.crash('process');
    for (const pauseUs of [0, 500_000, 3_000_000, 10_000_000]) {
      await stage.sleep(pauseUs);
      const commands = Array.from({ length: 20 }, () => ['MSET', ...keysOf(stage, 3).flatMap((key) => [key, 1])]);
      for (const { error } of await client.pipeline(commands)) t.is(error, undefined, `after ${pauseUs} µs`);
    }
  });
});

test.serial('a burst of MSETs is admitted no faster than it is written', async (t) => {
  await onHealthyCluster(5, SEED, async (stage) => {
    const [origin] = stage.origins;
    const clients = await Promise.all(Array.from({ length: 20 }, () => stage.connect([origin])));
    const replies = clients.map((client) => client.call('MSET', ...keysOf(stage, 100).flatMap((key) => [key, 1])));
    await stage.sleep(300);
    const started = origin.node?.counters.transactions ?? 0;
    t.true(started > 0 && started < clients.length / 2, `${started} have started`);
    for (const { value } of await Promise.all(replies)) t.is(value, 'OK');
  });
});

test.serial('an MSET that waits for a lock does not hold back the other writes of its node', async (t) => {
  await onHealthyCluster(5, SEED, async (stage) => {
    const [origin] = stage.origins;
    const keys = keysOf(stage, 1_000);
    const [waiting, other] = [await stage.connect([origin]), await stage.connect([origin])];
    const unlock = await lockKey(stage, keys[0]);
    const written = waiting.call('MSET', ...keys.flatMap((key) => [key, 1]));
    await stage.sleep(DELAY_US);
    t.is((await stage.within(1_000_000, other.call('SET', 'other', 1)))?.value, 'OK');
    unlock();
    t.is((await written).value, 'OK');
  });
});
