/** Tests `cartwheel follow --to` and a Redis replica of the cluster while clients write and nodes are killed. */
import test, { type ExecutionContext } from 'ava';
import { RedisProcess } from '../commands/redis-process.js';
import { byMode, SEED } from '../run-mode.js';
import {
  connect,
  eventually,
  FollowTo,
  InProcessCopy,
  library,
  untilVerified,
  verify,
} from './migration/follow-to-run.js';
import { RandomWriter } from './migration/random-writer.js';
import { TestCluster } from './processes.js';

const STEPS = byMode(40, 1000);
/** Errors that a command may get while a node is being killed or is starting. */
const TRANSIENT = /INDOUBT|CLUSTERDOWN|NOREPLICAS|TRYAGAIN|EXECABORT/;

async function start(t: ExecutionContext, nodeCount: number, args: readonly string[]): Promise<TestCluster> {
  const cluster = await TestCluster.start({ nodeCount, args });
  t.teardown(() => cluster.close());
  return cluster;
}

async function startRedis(t: ExecutionContext): Promise<RedisProcess> {
  const redis = await RedisProcess.start();
  t.teardown(() => redis.stop());
  return redis;
}

/** Retries a command until the cluster accepts it. */
function untilAccepted(command: () => Promise<unknown>): Promise<void> {
  const attempt = (): Promise<unknown> =>
    command().then(
      () => true,
      (error: unknown) => (TRANSIENT.test(String(error)) ? String(error) : Promise.reject(error)),
    );
  return eventually('the command is accepted', attempt, true);
}

test.serial(
  `replication to Redis copies all data despite concurrent writes and node failures (seed ${SEED})`,
  async (t) => {
    const cluster = await start(t, 3, ['--keyspace', 'lock: strict=yes']);
    const [redis, replica] = await Promise.all([startRedis(t), startRedis(t)]);
    const ours = connect(t, cluster.node(1).port);
    const writers = cluster.ports.map(
      (port, at) => new RandomWriter(port, { seed: SEED + at, databases: [0, 3], tolerate: TRANSIENT }),
    );
    const write = (from: number): Promise<unknown> => Promise.all(writers.slice(from).map((one) => one.write(STEPS)));
    await untilAccepted(() => ours.function('LOAD', 'REPLACE', library('first')));
    await untilAccepted(() => ours.set('lock:deleted', 'me'));
    await connect(t, replica.port).set('gone', 'with the first sync');
    await connect(t, replica.port).replicaof('127.0.0.1', cluster.node(2).port);
    const follow = new FollowTo(t, cluster.node(0).port, redis.port);
    await Promise.all([follow.waitForStatus(/^following/m), write(0)]);

    // Kill the node that `follow` is connected to while writes are in flight, and restart it later.
    const cutOff = t.throwsAsync(writers[0].write(Number.POSITIVE_INFINITY));
    await write(1);
    await cluster.node(0).kill();
    await cutOff;
    await write(1);
    await untilAccepted(() => ours.flushdb());
    await untilAccepted(() => ours.set('lock:kept', 'me'));
    await eventually('replication continues through another node', () => connect(t, redis.port).get('lock:kept'), 'me');
    await cluster.revive(0);
    await redis.restart();
    await write(0);
    await untilAccepted(() => ours.function('LOAD', 'REPLACE', library('second')));
    // Create siblings. A plain GET returns the newest one.
    const [token] = (await ours.call('GET', 'a cart', 'CONTEXT')) as [string];
    for (const value of ['milk', 'eggs'])
      await untilAccepted(() => ours.call('SET', 'a cart', value, 'CONTEXT', token));

    // `follow` must notice that the restarted target is empty even though no further write arrives.
    await redis.restart();
    t.is(await follow.stop(), 0, follow.errorOutput);
    t.regex(follow.output, /^keys with siblings, of which it has the newest: \d+$/m);
    const { code, output, errorOutput } = await verify(redis.port, cluster.node(1).port, '--ignore-siblings');
    t.is(code, 0, output + errorOutput);
    await untilVerified(replica.port, cluster.node(1).port, '--ignore-siblings');
  },
);

test.serial('follow --to either copies writes held by only one replica before it stops, or fails', async (t) => {
  // With R=1 and slow repair, a read through the first node always misses what only the second one holds.
  const slowRepair = ['--background-rate-min', '50', '--background-rate-max', '50', '--exchange-period-ms', '0'];
  const cluster = await start(t, 2, ['--r', '1', '--w', '1', ...slowRepair]);
  const redis = await startRedis(t);
  const [first, second] = cluster.ports;
  const [ours, theirs] = [connect(t, second), connect(t, redis.port)];
  const names = Array.from({ length: 200 }, (_, at) => `set:${at}`);
  await Promise.all(names.map((name) => untilAccepted(() => ours.sadd(name, 'early'))));
  const withoutFirst = new InProcessCopy(t, second, redis.port);
  await withoutFirst.waitForStatus(/nothing behind/);
  await cluster.node(0).kill();
  await Promise.all(names.map((name) => untilAccepted(() => ours.sadd(name, 'late'))));
  await withoutFirst.waitForStatus(/^waiting: 1 of 2 nodes are down/);
  await t.throwsAsync(withoutFirst.stop(), { message: /may have the only copies/ });

  await cluster.revive(0);
  t.deepEqual(await new InProcessCopy(t, first, redis.port, 'replace').stop(), []);
  t.deepEqual(
    await Promise.all(names.map((name) => theirs.scard(name))),
    names.map(() => 2),
  );
});
