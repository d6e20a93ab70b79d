/** A keyspace with small quorums must not delay the commands of the others. */
import test from 'ava';
import { ROW } from '../fixtures/small-cluster.js';
import type { Reply } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { SLOWDOWNS } from './slowdowns.js';
import type { Stage } from './stage.js';

const SECOND_US = 1_000_000;
const GAP_US = 25_000;
const WITH_CACHE = { cacheKeyspace: { ...ROW, prefix: 'cache:', n: 2, r: 1, w: 1 } };

/** Increments new keys through all nodes but the first. Returns the longest latency. */
async function slowestUs(stage: Stage, forUs: number): Promise<number> {
  const others = stage.origins.slice(1);
  const replies: Promise<Reply>[] = [];
  for (let leftUs = forUs; leftUs > 0; leftUs -= GAP_US) {
    replies.push(stage.callAt(stage.random.pick(others), ['INCR', stage.unique('k')]));
    await stage.sleep(GAP_US);
  }
  return Math.max(...(await Promise.all(replies)).map(({ sentUs, endedUs }) => endedUs - sentUs));
}

test.serial('a slow node hands over its keys beside a keyspace with small quorums', (t) => {
  const play = async (stage: Stage) => {
    void SLOWDOWNS.network(stage, stage.origins[0], 12 * SECOND_US);
    t.true((await slowestUs(stage, 9 * SECOND_US)) > 100_000);
    t.true((await slowestUs(stage, 2 * SECOND_US)) < 50_000);
  };
  return onHealthyCluster(3, 1, play, ROW, {}, WITH_CACHE);
});

for (const nodes of [3, 5]) {
  test.serial(`${nodes - 1} nodes go on when one returns that has led its keys with W = 1 alone`, (t) => {
    const play = async (stage: Stage) => {
      const { network } = stage.cluster.small.cluster;
      const [isolated, ...others] = stage.origins;
      for (const { host } of others) {
        network.stall(isolated.host, host, 4 * SECOND_US);
        network.stall(host, isolated.host, 4 * SECOND_US);
      }
      await stage.sleep(3.5 * SECOND_US);
      const us = await slowestUs(stage, 4 * SECOND_US);
      t.true(us < 100_000, `${us} µs of simulated time`);
    };
    return onHealthyCluster(nodes, 1, play, ROW, {}, WITH_CACHE);
  });
}
