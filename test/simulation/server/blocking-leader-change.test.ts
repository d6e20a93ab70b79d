/** Tests the order of clients that block while a leader waits for the confirmation of its view. */

import test from 'ava';
import { SEED } from '../../run-mode.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';
import { BLOCKING, elementIn, REGISTERED_US } from './workloads/blocked-clients.js';

const QUEUES = 24;
/** Shorter than failure detection, so that the leaders wait for the paused node. */
const PAUSE_US = 400_000;

async function servedOrder(stage: Stage, at: number, machines: Stage['cluster']['small']['machines']) {
  const { wait, push } = BLOCKING[at % BLOCKING.length];
  const key = `queue${at}`;
  const [early, late] = [await stage.connect(machines), await stage.connect(machines)];
  const first = early.call(...wait(key));
  await stage.sleep(REGISTERED_US);
  const [, second] = [late.call(...push(key, 'j1')), late.call(...wait(key))];
  await Promise.race([first, second]);
  await (await stage.connect(machines)).call(...push(key, 'j2'));
  return [elementIn(await first), elementIn(await second)];
}

test('a client whose first attempt is delayed by a change of the ring is not overtaken', async (t) => {
  const play = async (stage: Stage): Promise<void> => {
    const [paused, ...others] = stage.cluster.small.machines;
    const admin = await stage.connect(others);
    const queues = Array.from({ length: QUEUES }, (_, at) => at).filter(
      (at) => stage.leaderOf(`queue${at}`) !== paused,
    );
    const converted = admin.call('DYNAMO', 'PLACEMENT', 'CONVERT');
    await stage.until(() => others.some(({ node }) => node?.membership.ring().scheme === 'neighbours'));
    paused.freeze(PAUSE_US);
    const orders = await Promise.all(queues.map((at) => servedOrder(stage, at, others)));
    t.is((await converted).error, undefined);
    for (const order of orders) t.deepEqual(order, ['j1', 'j2']);
  };
  await onHealthyCluster(5, SEED, play, undefined, undefined, { scheme: 'scattered', isElastic: true });
});
