/** Tests SCAN, KEYS, RANDOMKEY and WAIT on real nodes that die, join, leave or have missed writes. */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';
import { TestCluster } from './processes.js';
import { redisCliText } from './redis-cli.js';

const TEST_MS = 900_000;
const MOVED_MS = 240_000;
const UNREACHED_MS = 60_000;
const LONG_TIMEOUT = ['--request-timeout-ms', '10000'];
/** Hints expire quickly and anti-entropy is off, so only read repair updates a stale replica. */
const READ_REPAIR_ONLY = ['--hint-window-ms', '1000', '--exchange-period-ms', '0'];
const FAST_REBALANCE = ['--transfer-settle-ms', '1000', '--exchange-period-ms', '2000', '--partitions', '256'];
const STABLE_KEYS = Array.from({ length: byMode(300, 2_000) }, (_, index) => `stay:${index}`);
const CHURN_KEYS = 300;
const BATCH_SIZE = 100;

test.serial(
  'SCAN across alternating nodes returns every stable key while one node joins and another leaves',
  async (t) => {
    t.timeout(TEST_MS);
    const cluster = await startCluster(t, [...LONG_TIMEOUT, ...FAST_REBALANCE]);
    const [first, second] = cluster.nodes.map(({ port }) => client(t, port));
    await writeAll(first, STABLE_KEYS);
    let done = false;
    let round = 0;
    const others = (async () => {
      for (; !done; round++) {
        const keys = Array.from({ length: CHURN_KEYS }, (_, index) => `goes:${round % 3}:${index}`);
        await writeAll(second, keys);
        await inBatches(keys, (key) => second?.del(key));
      }
    })();
    const missing: string[] = [];
    let scans = 0;
    const scanning = (async () => {
      for (; !done; scans++) {
        const seen = await scanAll(
          cluster.nodes.slice(0, 2).map(({ port }) => port),
          50,
        );
        missing.push(...STABLE_KEYS.filter((key) => !seen.has(key)));
      }
    })();
    const joiner = await cluster.join();
    await waitUntil('the new node has its share', MOVED_MS, async () => {
      const left = await infoField(joiner.port, 'membership', 'partitions_to_receive');
      const all = await Promise.all(
        cluster.ports.map((port) => infoField(port, 'membership', 'partitions_to_hand_over')),
      );
      return [left, ...all].every((count) => count === '0') || `${left}, ${all}`;
    });
    await cluster.leave(cluster.node(2));
    const before = scans;
    await waitUntil('a full scan has run since the node left', MOVED_MS, () => scans > before + 1 || `${scans}`);
    done = true;
    await Promise.all([others, scanning]);
    t.deepEqual(missing, []);
    t.true(scans > 2 && round > 0);
    t.deepEqual([...(await scanAll([joiner.port], 1_000))].sort(), STABLE_KEYS.toSorted());
  },
);

test.serial('SCAN and KEYS on a stale replica neither resurrect deleted keys nor miss new ones', async (t) => {
  t.timeout(TEST_MS);
  const cluster = await startCluster(t, [...LONG_TIMEOUT, ...READ_REPAIR_ONLY]);
  const [writer] = cluster.nodes.map(({ port }) => client(t, port));
  await writeAll(writer, [...STABLE_KEYS, 'lonely']);
  await cluster.node(2).kill();
  const deleted = STABLE_KEYS.filter((_, index) => index % 2 === 0);
  await inBatches(deleted, (key) => writer?.del(key));
  await writeAll(writer, ['new:1', 'new:2']);
  await waitUntil('the hints have expired', MOVED_MS, async () => {
    const pending = await Promise.all(
      [0, 1].map((node) => infoField(cluster.node(node).port, 'healing', 'hints_pending')),
    );
    return pending.every((count) => count === '0') || `${pending}`;
  });
  await cluster.revive(2);
  const expected = [...STABLE_KEYS.filter((_, index) => index % 2 === 1), 'lonely', 'new:1', 'new:2'].sort();
  const stale = cluster.node(2).port;
  t.deepEqual([...(await scanAll([stale], 100))].sort(), expected);
  await cluster.node(0).kill();
  t.deepEqual([...(await client(t, stale).keys('*'))].sort(), expected);
  t.true(expected.includes(String(await sendCommand(stale, 'RANDOMKEY'))));
});

test.serial(
  'WAIT counts the replicas that have a write, and scans without a quorum fail instead of omitting keys',
  async (t) => {
    t.timeout(TEST_MS);
    const cluster = await startCluster(t, LONG_TIMEOUT);
    const [redis, idle] = [client(t, cluster.node(0).port), client(t, cluster.node(0).port)];
    await redis.set('a', '1');
    t.is(await redis.wait(2, 120_000), 2);
    t.is(await redis.wait(0, 0), 2);
    t.is(await idle.wait(2, 120_000), 2);
    await cluster.node(2).kill();
    await redis.set('b', '1');
    t.is(await redis.wait(2, 200), 1);
    t.is(await redis.wait(1, 0), 1);
    await waitUntil(
      'the dead node is marked unreachable',
      UNREACHED_MS,
      async () => (await idle.wait(2, 1)) === 1 || 'it is',
    );
    await cluster.revive(2);
    t.is(await redis.wait(2, 0), 2, 'the restarted node receives the missed write');
    await cluster.node(1).kill();
    await cluster.node(2).kill();
    const refused = { message: /^CLUSTERDOWN 1 of 2 required replicas answered the read$/ };
    for (const command of [['SCAN', '0'], ['KEYS', '*'], ['RANDOMKEY']]) {
      await t.throwsAsync(sendCommand(cluster.node(0).port, ...command), refused);
    }
  },
);

test.serial('scanStream, and redis-cli --scan and --bigkeys, see all keys', async (t) => {
  t.timeout(TEST_MS);
  const cluster = await startCluster(t, LONG_TIMEOUT);
  const redis = client(t, cluster.node(1).port);
  await writeAll(redis, STABLE_KEYS);
  await redis.set('big', 'x'.repeat(10_000));
  const seen = new Set<string>();
  for await (const keys of redis.scanStream({ match: 'stay:*', count: 100 })) for (const key of keys) seen.add(key);
  t.deepEqual([...seen].sort(), STABLE_KEYS.toSorted());
  const { port } = cluster.node(2);
  const listed = await redisCliText(port, '--scan', '--pattern', 'stay:1?');
  t.deepEqual(listed.trim().split('\n').sort(), STABLE_KEYS.slice(10, 20).sort());
  t.regex(await redisCliText(port, '--bigkeys'), /Biggest string found '"big"' has 10000 bytes/);
});

async function startCluster(t: ExecutionContext, args: readonly string[]): Promise<TestCluster> {
  const cluster = await TestCluster.start({ args });
  t.teardown(() => cluster.close());
  return cluster;
}

function client(t: ExecutionContext, port: number): Redis {
  const redis = new Redis(port, '127.0.0.1');
  // Connection errors are expected when nodes are killed. Affected commands still reject.
  redis.on('error', () => undefined);
  t.teardown(() => redis.disconnect());
  return redis;
}

async function inBatches(keys: readonly string[], run: (key: string) => Promise<unknown> | undefined): Promise<void> {
  for (let at = 0; at < keys.length; at += BATCH_SIZE) await Promise.all(keys.slice(at, at + BATCH_SIZE).map(run));
}

async function writeAll(redis: Redis | undefined, keys: readonly string[]): Promise<void> {
  await inBatches(keys, (key) => redis?.set(key, 'v'));
}

/** Runs a full SCAN, sending the calls round-robin to `ports`. */
async function scanAll(ports: readonly number[], count: number): Promise<Set<string>> {
  const clients = ports.map((port) => new Redis(port, '127.0.0.1'));
  const seen = new Set<string>();
  try {
    let cursor = '0';
    let step = 0;
    do {
      const found = await clients[step++ % clients.length]?.scan(cursor, 'COUNT', count);
      cursor = found?.[0] ?? '0';
      for (const key of found?.[1] ?? []) seen.add(key);
    } while (cursor !== '0');
  } finally {
    for (const redis of clients) redis.disconnect();
  }
  return seen;
}
