/** Tests jobs with several leaders that are sent to another node. */
import test from 'ava';
import { BUSY_MS, HOSTED_MS } from '../../../cluster/executor/limits.js';
import { SEED } from '../../run-mode.js';
import { itemsOf } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';

const DELAY_US = 40_000;
const PERIOD_US = 1_500 * HOSTED_MS.contended;

test("a job that goes to a host does not overtake its client's SET", async (t) => {
  await onHealthyCluster(5, SEED, async (stage) => {
    const { cluster, machines } = stage.cluster.small;
    const [host, ...replicas] = cluster.primariesOf('board', 3);
    const origin = machines.filter((machine) => machine !== host && !replicas.includes(machine))[0];
    const keys = Array.from({ length: 200 }, (_, at) => `k${at}`);
    const [key] = keys.filter((each) => {
      const [leader, ...others] = cluster.primariesOf(each, 3);
      return others.includes(origin) && leader !== host && !others.includes(host);
    });
    const client = await stage.connect([origin]);
    await client.call('ZADD', 'board', ...Array.from({ length: 600 }, (_, at) => [at, `p${at}`]).flat());
    for (let round = 0; round < 4; round++) {
      for (const { host: to } of cluster.primariesOf(key, 3)) cluster.network.stall(origin.host, to, DELAY_US);
      const replies = await client.pipeline([
        ['SET', key, `v${round}`],
        ['MULTI'],
        ['GET', key],
        ['ZRANK', 'board', 'p7'],
        ['EXEC'],
      ]);
      t.is(`${itemsOf(replies[4].value)}`, `v${round},7`);
    }
    t.true(stage.cluster.paths['job run at a host'] > 0);
  });
});

test(`two nodes that send each other contended transfers never wait for each other (seed ${SEED})`, async (t) => {
  await onHealthyCluster(5, SEED, async (stage) => {
    const { machines } = stage.cluster.small;
    const account = (): string => `account${stage.random.below(8)}`;
    let longestUs = 0;
    const transfers = [...machines, ...machines].map(async (machine) => {
      const client = await stage.connect([machine]);
      for (let left = 60; left > 0; left--) {
        const { outcome, sentUs, endedUs } = await client.multi([
          ['DECR', account()],
          ['INCR', account()],
        ]);
        t.is(outcome, 'ok');
        longestUs = Math.max(longestUs, endedUs - sentUs);
        // All nodes forget the contended keys, and then find them again at the same moment.
        if (left % 5 === 0) await stage.sleep(PERIOD_US - (stage.nowUs % PERIOD_US));
      }
    });
    await Promise.all(transfers);
    // A host ends such a wait only by declining the job, after this much simulated time.
    t.true(longestUs < BUSY_MS * 1000, `${longestUs} µs`);
    t.true(stage.cluster.paths['job run at a host'] > 0);
  });
});

for (const other of ['{board}visits', 'visits']) {
  test(`jobs on a large collection and ${other} wait for its busy leader instead of copying it`, async (t) => {
    await onHealthyCluster(5, SEED, async (stage) => {
      const { cluster, machines } = stage.cluster.small;
      const [leader, ...replicas] = cluster.primariesOf('board', 3);
      const origin = machines.filter((machine) => machine !== leader && !replicas.includes(machine))[0];
      const [client, local] = [await stage.connect([origin]), await stage.connect([leader])];
      await client.call('ZADD', 'board', ...Array.from({ length: 600 }, (_, at) => [at, `p${at}`]).flat());
      const job = [
        ['INCR', other],
        ['ZRANK', 'board', 'p7'],
      ];
      await client.multi(job);
      const counters = origin.node?.counters;
      const sent = counters?.transactions_sent ?? 0;
      // The leader's own job holds the lock until a replica has answered.
      for (const { host } of replicas) cluster.network.stall(leader.host, host, 2_000 * BUSY_MS);
      const holding = local.multi([
        ['ZINCRBY', 'board', 1, 'p599'],
        ['INCR', 'elsewhere'],
      ]);
      await stage.sleep(1_200 * BUSY_MS);
      t.is(`${itemsOf((await client.multi(job)).value)}`, '2,7');
      await holding;
      t.is(counters?.transactions_sent, sent + 1);
    });
  });
}
