/** Restarts nodes at new addresses with their existing data directories. */
import test, { type ExecutionContext } from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { gatherStatus } from '../../server/monitoring/status/gather.js';
import { TestCluster } from './processes.js';

const KEYS = 200;
const REBALANCE_MS = 240_000;

test.serial('an expanded cluster keeps all keys when every node changes address, and then when one does', async (t) => {
  t.timeout(900_000);
  const cluster = await TestCluster.start({ args: ['--transfer-settle-ms', '1000'] });
  t.teardown(() => cluster.close());
  for (let k = 0; k < KEYS; k++) await sendCommand(cluster.node(0).port, 'SET', `key:${k}`, `${k}`);
  await cluster.join();
  await waitUntilStable(cluster);
  const ids = await idsOf(cluster);
  await cluster.moveAll();
  await assertAllKeys(t, cluster);
  await cluster.moveOne(3);
  await assertAllKeys(t, cluster);
  t.deepEqual(await idsOf(cluster), ids);
  await waitUntilStable(cluster);
});

async function waitUntilStable(cluster: TestCluster): Promise<void> {
  await waitUntil('rebalancing is done', REBALANCE_MS, async () => {
    const status = await gatherStatus('127.0.0.1', cluster.node(0).port);
    const isDone = status.agreed && status.nodes.length === 4 && status.nodes.every((node) => node.toReceive === 0);
    return isDone || JSON.stringify(status);
  });
}

const idsOf = (cluster: TestCluster) => Promise.all(cluster.ports.map((port) => sendCommand(port, 'CLUSTER', 'MYID')));

async function assertAllKeys(t: ExecutionContext, cluster: TestCluster): Promise<void> {
  for (const port of cluster.ports) {
    t.regex(String(await sendCommand(port, 'CLUSTER', 'NODES')), new RegExp(`:${port}@\\d+ myself`));
    const found = await sendCommand(port, 'MGET', ...Array.from({ length: KEYS }, (_, k) => `key:${k}`));
    t.deepEqual(
      found,
      Array.from({ length: KEYS }, (_, k) => `${k}`),
    );
  }
}
