/**
 * FLUSHALL on real nodes takes effect immediately, regardless of key count, and a node that missed it does not
 * resurrect old keys.
 */
import test, { type ExecutionContext } from 'ava';
import { Cluster, Redis } from 'ioredis';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';
import { DEFAULT_PEER_TIMEOUT, READY_MS, runProgram, TestCluster } from './processes.js';

const SWEPT_MS = 180_000;
const DETECTION_MS = 60_000;
const KEYS = Array.from({ length: byMode(300, 2_000) }, (_, index) => `key:${index}`);
const BATCH_SIZE = 100;
const LATER = Array.from({ length: 100 }, (_, index) => `later:${index}`);
/** With R = 1, a read returns the node's local replica. */
const LOCAL_READS = ['--n', '3', '--r', '1', '--w', '2'];

test.serial(
  'a node that is killed during FLUSHALL, and one that stalled, show no flushed key once they are back',
  async (t) => {
    const cluster = await TestCluster.start({ nodeCount: 4, args: [...DEFAULT_PEER_TIMEOUT, ...LOCAL_READS] });
    t.teardown(() => cluster.close());
    const [flusher, witness, frozen, victim] = [0, 1, 2, 3].map((index) => cluster.node(index));
    if (!flusher || !witness || !frozen || !victim) throw new Error('a node is missing');
    await writeAll(flusher.port, 0, KEYS);
    await writeAll(witness.port, 3, KEYS.slice(0, 50));

    frozen.signal('SIGSTOP');
    await waitUntil('the stalled node is detected', DETECTION_MS, () => reaches(flusher.port, 3));
    const [reply] = await Promise.all([sendCommand(flusher.port, 'FLUSHALL'), victim.kill()]);
    t.is(reply, 'OK');
    for (const { port } of [flusher, witness]) {
      t.is(await sendCommand(port, 'DBSIZE'), 0);
      t.deepEqual(await existingKeys(port, 0, KEYS), []);
      t.deepEqual(await existingKeys(port, 3, KEYS.slice(0, 50)), []);
    }
    await writeAll(witness.port, 0, LATER);

    frozen.signal('SIGCONT');
    await cluster.revive(3);
    await waitUntil('all nodes reach each other', READY_MS, () => reaches(frozen.port, 4));
    for (const { port } of cluster.nodes) {
      t.deepEqual(await existingKeys(port, 0, KEYS), [], 'no flushed key is visible');
      t.deepEqual(await existingKeys(port, 3, KEYS.slice(0, 50)), []);
    }
    await waitForKeys(t, cluster, LATER);
    await waitForSweep(cluster);
    for (const { port } of cluster.nodes) {
      t.deepEqual(await existingKeys(port, 0, KEYS), []);
      await waitForDbSize(port, LATER.length);
    }

    // Restart all nodes together, so that the flush watermark can only come from disk.
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await Promise.all(cluster.nodes.map((_, index) => cluster.revive(index)));
    for (const { port } of cluster.nodes) t.deepEqual(await existingKeys(port, 0, [...KEYS, ...LATER]), LATER);
  },
);

test('SELECT, SWAPDB and FLUSHDB are consistent across all nodes of a cluster', async (t) => {
  const cluster = await TestCluster.start();
  t.teardown(() => cluster.close());
  const [first, second, third] = cluster.ports;
  const client = new Cluster(cluster.ports.map((port) => ({ host: '127.0.0.1', port })));
  t.teardown(() => client.disconnect());
  await client.set('cart', 'zero');
  await Promise.all(client.nodes('all').map((node) => node.select(5)));
  await Promise.all(KEYS.slice(0, 30).map((key) => client.set(key, 'five')));
  t.is(await client.get('cart'), null);
  await waitUntil('DBSIZE counts all 30 keys', READY_MS, async () => {
    const five = await runProgram('redis-cli', ['-c', '-p', second ?? 0, '-n', 5, 'DBSIZE']);
    return five.output.trim() === '30' || five.output;
  });

  t.is(await sendCommand(third ?? 0, 'SWAPDB', '0', '5'), 'OK');
  t.is(await client.get('cart'), 'zero', 'existing connections see the swapped database');
  for (const port of cluster.ports) await waitForDbSize(port, 30);
  t.is(await sendCommand(first ?? 0, 'FLUSHDB', 'ASYNC'), 'OK');
  for (const port of cluster.ports) t.is(await sendCommand(port, 'DBSIZE'), 0);
  t.is(await client.get('cart'), 'zero');
});

async function writeAll(port: number, db: number, keys: readonly string[]): Promise<void> {
  const client = new Redis(port, '127.0.0.1', { db });
  try {
    for (let from = 0; from < keys.length; from += BATCH_SIZE) {
      await Promise.all(keys.slice(from, from + BATCH_SIZE).map((key) => writeWithRetries(client, key)));
    }
  } finally {
    client.disconnect();
  }
}

/** Retries, because a quorum can time out on a busy machine. */
async function writeWithRetries(client: Redis, key: string): Promise<void> {
  await waitUntil(`${key} is written`, READY_MS, () => client.set(key, `value of ${key}`).then(() => true as const));
}

/** Returns the subset of `keys` that exist when read through `port`. */
async function existingKeys(port: number, db: number, keys: readonly string[]): Promise<string[]> {
  const client = new Redis(port, '127.0.0.1', { db });
  try {
    const values = await Promise.all(keys.map((key) => client.get(key)));
    return keys.filter((_, index) => values[index] !== null);
  } finally {
    client.disconnect();
  }
}

async function waitForKeys(t: ExecutionContext, cluster: TestCluster, keys: readonly string[]): Promise<void> {
  for (const { port } of cluster.nodes) {
    await waitUntil('the later keys are everywhere', READY_MS, async () => {
      const found = await existingKeys(port, 0, keys);
      return found.length === keys.length || `${found.length} found`;
    });
  }
  t.pass();
}

/** Waits until every node has physically removed the flushed keys. */
async function waitForSweep(cluster: TestCluster): Promise<void> {
  for (const { port } of cluster.nodes) {
    await waitUntil('the flush sweep is done', SWEPT_MS, async () => {
      const left = await infoNumber(port, 'flush_sweep_partitions_left');
      return left === 0 || `${left} partitions are left`;
    });
  }
}

/** Polls, because DBSIZE queries only one replica per partition, which may lag. */
async function waitForDbSize(port: number, expected: number): Promise<void> {
  await waitUntil(`${expected} keys are counted`, READY_MS, async () => {
    const count = await sendCommand(port, 'DBSIZE');
    return count === expected || `DBSIZE is ${count}`;
  });
}

async function reaches(port: number, count: number): Promise<true | string> {
  const reached = await infoNumber(port, 'nodes_reachable');
  return reached === count || `${reached} nodes are reachable`;
}

async function infoNumber(port: number, name: string): Promise<number> {
  const text = String(await sendCommand(port, 'INFO', 'dynamo'));
  return Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(text)?.[1]);
}
