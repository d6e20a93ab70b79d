import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import type { NodeProcess } from '../../scripts/harness/processes/node-process.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { longTest } from '../long-test.js';
import { byMode } from '../run-mode.js';
import { STOP_MS, TestCluster } from './processes.js';

const WORKERS = 32;
const ACKNOWLEDGED_BEFORE_END = byMode(600, 5000);
const READ_BATCH_SIZE = 200;
const SINGLE_NODE_ARGS = ['--n', '1', '--r', '1', '--w', '1'];

test.serial('with durability log, acknowledged writes survive SIGKILL of all three nodes', async (t) => {
  const cluster = await TestCluster.start({ args: ['--durability', 'log'] });
  t.teardown(() => cluster.close());
  await assertNoLoss(t, cluster, (node) => node.kill());
});

longTest('with durability buffer, acknowledged writes survive a graceful shutdown of all three nodes', async (t) => {
  const cluster = await TestCluster.start({ args: ['--durability', 'buffer'] });
  t.teardown(() => cluster.close());
  await assertNoLoss(t, cluster, terminate);
});

// A long flush interval, so that all writes are still buffered at shutdown.
const BUFFERED = ['--durability', 'buffer', '--object-flush-ms', '60000'];

test.serial('a single node flushes buffered writes on SIGTERM', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1, args: [...SINGLE_NODE_ARGS, ...BUFFERED] });
  t.teardown(() => cluster.close());
  await assertNoLoss(t, cluster, terminate);
});

test.serial('a single node flushes buffered writes on SHUTDOWN', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1, args: [...SINGLE_NODE_ARGS, ...BUFFERED] });
  t.teardown(() => cluster.close());
  await assertNoLoss(t, cluster, async (node) => {
    const ended = node.ended();
    // No reply: the connection is closed.
    await t.throwsAsync(sendCommand(node.port, 'SHUTDOWN'), { message: /closed|ECONNRESET/ });
    t.is((await ended).code, 0, node.logTail());
  });
});

/**
 * Writes continuously until `end` has stopped all nodes. Then restarts them and reads every acknowledged key through
 * each node.
 */
async function assertNoLoss(
  t: ExecutionContext,
  cluster: TestCluster,
  end: (node: NodeProcess) => Promise<void>,
): Promise<void> {
  const acknowledged = await writeUntilEnded(cluster, end);
  t.true(acknowledged.length >= ACKNOWLEDGED_BEFORE_END);
  await Promise.all(cluster.nodes.map((_, index) => cluster.revive(index)));
  for (const port of cluster.ports) {
    const client = new Redis(port, '127.0.0.1');
    t.teardown(() => client.disconnect());
    const lost: string[] = [];
    for (let at = 0; at < acknowledged.length; at += READ_BATCH_SIZE) {
      const keys = acknowledged.slice(at, at + READ_BATCH_SIZE);
      const values = await Promise.all(keys.map((key) => client.get(key)));
      lost.push(...keys.filter((key, index) => values[index] !== valueFor(key)));
    }
    t.deepEqual(lost, [], `through port ${port}`);
  }
}

async function terminate(node: NodeProcess): Promise<void> {
  const end = await node.stop(STOP_MS, () => undefined);
  if (end?.code !== 0) throw new Error(`node ${node.port} did not shut down cleanly:\n${node.logTail()}`);
}

function valueFor(key: string): string {
  return `value of ${key}`;
}

/** Writes through all nodes concurrently and stops them under load. Returns the acknowledged keys. */
async function writeUntilEnded(cluster: TestCluster, end: (node: NodeProcess) => Promise<void>): Promise<string[]> {
  const acknowledged: string[] = [];
  let ended: Promise<unknown> | undefined;
  const clients = cluster.ports.map((port) => new Redis(port, '127.0.0.1', { retryStrategy: () => null }));
  for (const client of clients) {
    client.on('error', () => {
      // Expected when the nodes stop. Writes in flight fail and are not counted.
    });
  }
  const writeLoop = async (client: Redis, worker: string): Promise<void> => {
    for (let index = 0; ; index++) {
      const key = `${worker}:${index}`;
      try {
        await client.set(key, valueFor(key));
      } catch {
        // A write can fail because the other nodes stopped first. Continue until this connection closes.
        if (client.status === 'end') return;
        continue;
      }
      acknowledged.push(key);
      if (acknowledged.length >= ACKNOWLEDGED_BEFORE_END) ended ??= Promise.all(cluster.nodes.map(end));
    }
  };
  const workers = clients.flatMap((client, node) =>
    Array.from({ length: WORKERS }, (_, worker) => writeLoop(client, `${node}:${worker}`)),
  );
  await Promise.all(workers);
  await ended;
  for (const client of clients) client.disconnect();
  return acknowledged;
}
