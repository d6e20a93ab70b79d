/** Changes a keyspace's N with a rolling restart, and with a restart of all nodes. */
import test from 'ava';
import { Redis } from 'ioredis';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { TestCluster } from './processes.js';

const KEYS = Array.from({ length: 600 }, (_, index) => `cart:${index}`);
const DOCUMENTS = 200;
const REPLICATED_MS = 240_000;
const ARGS = ['--enable-debug-command', 'local', '--exchange-period-ms', '1000', '--transfer-settle-ms', '3000'];
const ONE_REPLICA = ['--keyspace', 'cart: n=1 r=1 w=1'];
const THREE_REPLICAS = ['--keyspace', 'cart: n=3 r=2 w=2'];

test.serial('raising N from 1 to 3 in a rolling restart replicates every key to all three nodes', async (t) => {
  t.timeout(900_000);
  const cluster = await TestCluster.start({ args: [...ARGS, ...ONE_REPLICA] });
  t.teardown(() => cluster.close());
  await writeAll(cluster.node(0).port);
  // Some keys may have an extra replica, written to a fallback while a node was slow.
  const few = (await replicaCounts(cluster)).filter((count) => count < 3).length;
  t.true(few > KEYS.length / 2, `${few} keys have fewer than three copies`);

  await cluster.restart(0, THREE_REPLICAS);
  await waitUntil('all nodes say that the keyspaces differ', REPLICATED_MS, async () => {
    const values = await Promise.all(cluster.ports.map((port) => infoField(port, 'membership', 'keyspaces_differ')));
    return values.join() === '2,1,1' || values.join();
  });
  const line = await infoField(cluster.node(1).port, 'membership', 'keyspaces_differ0');
  const id = String(await sendCommand(cluster.node(0).port, 'CLUSTER', 'MYID'));
  t.is(line, `id=${id},rows="cart:" has n=1 r=1 w=1 here and n=3 r=2 w=2 there`);
  await cluster.restart(1, THREE_REPLICAS);
  await cluster.restart(2, THREE_REPLICAS);
  await waitUntil('all nodes agree again', REPLICATED_MS, async () => {
    const values = await Promise.all(cluster.ports.map((port) => infoField(port, 'membership', 'keyspaces_differ')));
    return values.join() === '0,0,0' || values.join();
  });

  await waitUntil('each key has three copies', REPLICATED_MS, async () => {
    const missing = (await replicaCounts(cluster)).filter((count) => count < 3).length;
    return missing === 0 || `${missing} keys have fewer`;
  });
  await waitUntil('a node can stop', REPLICATED_MS, async () => {
    const reply = await sendCommand(cluster.node(2).port, 'DYNAMO', 'CANSTOP').catch(String);
    return reply === 'OK' || String(reply);
  });
  await cluster.node(2).kill();
  for (const index of [0, 1]) t.deepEqual(await readAll(cluster.node(index).port), KEYS.map(valueFor));
});

test.serial('after N is raised while all nodes are stopped, every reply is complete or an error', async (t) => {
  t.timeout(900_000);
  const cluster = await TestCluster.start({ args: [...ARGS, ...ONE_REPLICA] });
  t.teardown(() => cluster.close());
  const { port } = cluster.node(0);
  await sendCommand(port, 'FT.CREATE', 'idx', 'PREFIX', '1', 'cart:doc', 'SCHEMA', 'state', 'TAG');
  await writeAll(port);
  for (let at = 0; at < DOCUMENTS; at++) await sendCommand(port, 'HSET', `cart:doc${at}`, 'state', 'new');

  await cluster.restartAll(THREE_REPLICAS);
  const misses = new Set<string>();
  const isAnswered = async (expected: number, through: number, ...words: string[]): Promise<boolean> => {
    const reply = await sendCommand(through, ...words).catch(() => undefined);
    if (!Array.isArray(reply)) return false;
    const found = words[0] === 'FT.SEARCH' ? reply[0] : reply.filter((item) => item !== null).length;
    if (found !== expected) misses.add(`${words[0]} finds ${found} of ${expected}`);
    return true;
  };
  await waitUntil('all nodes answer every command', REPLICATED_MS, async () => {
    const answered = cluster.ports.flatMap((through) => [
      isAnswered(DOCUMENTS, through, 'FT.SEARCH', 'idx', '@state:{new}', 'LIMIT', '0', '0'),
      isAnswered(KEYS.length + DOCUMENTS, through, 'KEYS', 'cart:*'),
      isAnswered(KEYS.length, through, 'MGET', ...KEYS),
    ]);
    return !(await Promise.all(answered)).includes(false) || 'some are refused';
  });
  t.deepEqual([...misses], []);
});

function valueFor(key: string): string {
  return `value of ${key}`;
}

async function writeAll(port: number): Promise<void> {
  const client = new Redis(port, '127.0.0.1');
  try {
    await Promise.all(KEYS.map((key) => client.set(key, valueFor(key))));
  } finally {
    client.disconnect();
  }
}

async function readAll(port: number): Promise<(string | null)[]> {
  const client = new Redis(port, '127.0.0.1');
  try {
    return await client.mget(KEYS);
  } finally {
    client.disconnect();
  }
}

/** Returns, for each key, the number of nodes that store it. */
async function replicaCounts(cluster: TestCluster): Promise<number[]> {
  const counts = KEYS.map(() => 0);
  for (const port of cluster.ports) {
    const digests = await sendCommand(port, 'DEBUG', 'DIGEST-VALUE', ...KEYS);
    if (!Array.isArray(digests)) throw new Error(`port ${port} answers with ${String(digests)}`);
    for (const [index, digest] of digests.entries()) {
      if (!/^0+$/.test(String(digest))) counts[index] = (counts[index] ?? 0) + 1;
    }
  }
  return counts;
}
