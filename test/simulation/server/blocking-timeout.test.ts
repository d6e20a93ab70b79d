/** Tests what a blocked client does when its timeout passes. */

import test from 'ava';
import { SEED } from '../../run-mode.js';
import { onHealthyCluster } from './healthy-cluster.js';

const TIMEOUT_S = 2;
const QUEUES = 20;

test('clients on empty keys time out without an error when their leaders have just failed', async (t) => {
  await onHealthyCluster(5, SEED, async (stage) => {
    const [origin, , ...failing] = stage.cluster.small.machines;
    const clients = await Promise.all(Array.from({ length: QUEUES }, () => stage.connectUser([origin])));
    const replies = Promise.all(clients.map((client, at) => client.call('BRPOP', `queue${at}`, TIMEOUT_S)));
    await stage.sleep(TIMEOUT_S * 950_000);
    for (const machine of failing) stage.cluster.crash(machine, 'power');
    for (const { error, value } of await replies) t.deepEqual([error, value], [undefined, null]);
  });
});
