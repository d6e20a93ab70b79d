import assert from 'node:assert/strict';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { connectedPeers, infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { DEFAULT_PEER_TIMEOUT, READY_MS, TestCluster } from './processes.js';

const KEYS = 60;
/** A round is inconclusive, and is retried, if it runs so slowly that the frozen node is marked down. */
const ROUNDS_MAX = 20;

type Operation = (client: Redis, key: string) => Promise<unknown>;

const read: Operation = async (client, key) => assert.equal(await client.get(key), key);
const write: Operation = async (client, key) => assert.equal(await client.set(key, key), 'OK');

/**
 * Returns the reachability state and state change count that the node at `port` reports for the peer with client port
 * `other`.
 */
async function peerState(port: number, other: number): Promise<string> {
  const peers = String(await sendCommand(port, 'INFO', 'peers')).split('\r\n');
  const line = peers.find((each) => each.includes(`,port=${other},`)) ?? '';
  return (line.match(/state=\w+|changes=\d+/g) ?? []).join();
}

/**
 * Freezes the last node, runs `operation` on every key through the first node, and only then resumes the frozen node.
 */
async function whileFrozen(t: ExecutionContext, cluster: TestCluster, operation: Operation): Promise<void> {
  const [port = 0] = cluster.ports;
  const slow = cluster.node(cluster.nodes.length - 1);
  const client = new Redis({ port });
  t.teardown(() => client.disconnect());
  const keys = Array.from({ length: KEYS }, (_, index) => `slow:${index}`);
  await Promise.all(keys.map((key) => write(client, key)));
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const before = await peerState(port, slow.port);
    slow.signal('SIGSTOP');
    await Promise.all(keys.map((key) => operation(client, key)));
    const after = await peerState(port, slow.port);
    slow.signal('SIGCONT');
    await waitUntil('the frozen node is back', READY_MS, async () => {
      const connected = await connectedPeers(port);
      return connected === cluster.nodes.length - 1 || `${connected} peers are connected`;
    });
    if (before.startsWith('state=reachable') && before === after) {
      t.pass();
      return;
    }
  }
  t.fail(`the frozen node was marked down in all ${ROUNDS_MAX} rounds`);
}

async function start(t: ExecutionContext, nodeCount: number, r = '2'): Promise<TestCluster> {
  t.timeout(900_000);
  const cluster = await TestCluster.start({
    nodeCount,
    args: [...DEFAULT_PEER_TIMEOUT, '--n', '3', '--r', r, '--w', '2'],
  });
  t.teardown(() => cluster.close());
  return cluster;
}

test.serial('reads do not wait for a stalled replica that is still considered reachable', async (t) => {
  const cluster = await start(t, 3);
  let hedged = 0;
  // Repeat, because all reads of a round may go to the other replica if it has been faster so far.
  for (let round = 0; hedged === 0 && round < ROUNDS_MAX; round++) {
    await whileFrozen(t, cluster, read);
    hedged = Number(await infoField(cluster.ports[0] ?? 0, 'dynamo', 'hedged_reads'));
  }
  t.true(hedged > 0);
});

test.serial('forwarded reads do not wait for a stalled node, even if it is the coordinator', async (t) => {
  const cluster = await start(t, 5);
  await whileFrozen(t, cluster, read);
});

test.serial('writes that need no leader do not wait for a stalled replica that is still reachable', async (t) => {
  const cluster = await start(t, 3, '1');
  await whileFrozen(t, cluster, write);
});
