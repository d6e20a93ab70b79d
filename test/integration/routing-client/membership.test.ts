/** `cartwheel/ioredis` follows the leaders while nodes join, leave and die. */
import test from 'ava';
import type { Redis } from 'ioredis';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS, TestCluster } from '../processes.js';
import { connect, directShare, untilDirect, VERSIONS } from './clients.js';

const [, [, Client]] = VERSIONS;
/** The routes are refreshed every second. Each round takes at least `ROUND_MS`, and longer on a busy machine. */
const ROUNDS_MAX = 40;
const ROUND_MS = 100;

async function roundsUntilDirect(client: Redis, ports: readonly number[]): Promise<number> {
  let rounds = 0;
  const isDirect = async () => (await directShare(client, ports)) > 0.95 || `not after ${++rounds} rounds`;
  await waitUntil('commands go to their leaders', READY_MS, isDirect, ROUND_MS);
  return rounds;
}

test('seconds after a join, a leave and a kill, over 95 % of the commands go directly to their leader', async (t) => {
  const cluster = await TestCluster.start({
    nodeCount: 4,
    args: ['--partitions', '32', '--transfer-settle-ms', '1000'],
  });
  t.teardown(() => cluster.close());
  const [home] = cluster.nodes;
  const client = connect(t, Client, { port: home.port });
  const subscriber = connect(t, Client, { port: home.port });
  await subscriber.subscribe('news');
  await untilDirect(client, cluster.ports);
  const assertDirect = async (change: string) => {
    const rounds = await roundsUntilDirect(client, cluster.ports);
    t.log(`${change}: ${rounds} rounds`);
    t.true(rounds <= ROUNDS_MAX, change);
  };

  const joined = await cluster.join();
  await waitUntil('the new node leads partitions', READY_MS, async () => {
    const ranges = (await sendCommand(home.port, 'CLUSTER', 'SLOTS')) as [number, number, [string, number]][];
    return ranges.some(([, , master]) => master[1] === joined.port) || 'not yet';
  });
  await assertDirect('join');
  await cluster.leave(cluster.node(1));
  await assertDirect('leave');

  for (const each of [client, subscriber]) each.removeAllListeners('error').on('error', () => undefined);
  await home.kill();
  cluster.forget(home);
  await assertDirect('kill of the home node');
  let isDelivered = false;
  subscriber.on('message', () => {
    isDelivered = true;
  });
  await waitUntil('the subscriber has moved', READY_MS, () =>
    client.publish('news', 'x').then(() => isDelivered || 'no'),
  );
  const copy = client.duplicate();
  t.teardown(() => copy.disconnect());
  t.is(await copy.ping(), 'PONG');
});
