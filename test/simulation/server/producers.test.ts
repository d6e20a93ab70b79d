/** Tests that workers whose attempts are transactions do not keep producers from their list. */
import test from 'ava';
import { SEED } from '../../run-mode.js';
import { onHealthyCluster } from './healthy-cluster.js';

const DELAY_US = 40_000;
const PUSHES = 5;

test.serial('a worker blocks on an empty list without locking it', async (t) => {
  await onHealthyCluster(5, SEED, async (stage) => {
    const workers = await stage.connectUsers(10);
    const replies = await Promise.all(workers.map((worker) => worker.call('BLMOVE', 'q', 'w', 'LEFT', 'LEFT', 0.5)));
    for (const { value } of replies) t.is(value, null);
    for (const { node } of stage.origins) t.is(node?.counters.transactions, 0);
  });
});

test.serial('a forwarded push is not refused behind a long queue of short transactions', async (t) => {
  await onHealthyCluster(5, SEED, async (stage) => {
    const { machines, network } = stage.cluster.small.cluster;
    const clients = await Promise.all(machines.map((machine) => stage.connect([machine])));
    const producer = await stage.connect(machines.filter((machine) => machine !== stage.leaderOf('q')));
    await producer.call('LPUSH', 'q', 'job');
    for (const one of machines)
      for (const other of machines) if (one !== other) network.setDistance(one.host, other.host, DELAY_US);
    let isPushing = true;
    const workers = clients.map(async (client) => {
      while (isPushing) await client.call('BLMOVE', 'q', 'q', 'LEFT', 'RIGHT', 0);
    });
    await stage.sleep(20 * DELAY_US);
    for (let at = 0; at < PUSHES; at++) t.is((await producer.call('LPUSH', 'q', at)).value, at + 2);
    isPushing = false;
    await Promise.all(workers);
  });
});
