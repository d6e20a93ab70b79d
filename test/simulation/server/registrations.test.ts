/** The registration of tracked keys at their replicas: what it costs, and the races that it must not lose. */
import assert from 'node:assert/strict';
import test, { type ExecutionContext } from 'ava';
import { isElastic } from '../../../cluster/membership/membership.js';
import { POLL_MS } from '../../../cluster/services/tracking/limits.js';
import { Subscription } from '../../../cluster/services/tracking/subscription.js';
import { Peer } from '../../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../../cluster/wire/queries.js';
import { VERSION_MAX } from '../../../cluster/wire/versions.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import type { Machine } from '../world/machine.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';
import { TrackingClient } from './tracking-client.js';

const SECOND_US = 1_000_000;
const KEYS = Array.from({ length: 200 }, (_, at) => `k${at}`);

const primariesOf = (stage: Stage, key: string): readonly Machine[] => stage.cluster.small.cluster.primariesOf(key, 3);
const outsiderOf = (stage: Stage, key: string): Machine =>
  stage.origins.filter((machine) => !primariesOf(stage, key).includes(machine))[0];
const registeredAt = ({ node }: Machine): number => node?.tracking.registeredKeyCount ?? 0;

/** Counts the queries of tracking, without the periodic polls. */
function countQueries(t: ExecutionContext): { count: number } {
  const queries = { count: 0 };
  const [{ query }, { pollAll }] = [Peer.prototype, Subscription.prototype];
  stubMethod(t, Peer.prototype, 'query', function (this: Peer, handler, body) {
    if (body[0] === QUERY_KIND.written) queries.count++;
    query.call(this, handler, body);
  });
  stubMethod(t, Subscription.prototype, 'pollAll', function (this: Subscription, isInitial) {
    const before = queries.count;
    const polled = pollAll.call(this, isInitial);
    queries.count = before;
    return polled;
  });
  return queries;
}

test.serial('a write costs queries only for the nodes that cache its key, at any cluster size', async (t) => {
  const queries = countQueries(t);
  for (const nodes of [5, 10]) {
    await onHealthyCluster(nodes, 1, async (stage) => {
      for (const machine of stage.origins) {
        await (await TrackingClient.open(stage, '', machine)).client.call('GET', 'settings');
        await TrackingClient.open(stage, 'BCAST PREFIX user:', machine);
      }
      const [reader, writer] = [await TrackingClient.open(stage, '', outsiderOf(stage, 'k')), await stage.connect()];
      const costOf = async (action: () => Promise<unknown>): Promise<number> => {
        queries.count = 0;
        await action();
        await stage.sleep(POLL_MS * 1_000);
        return queries.count;
      };
      const [read, write] = [() => reader.client.call('GET', 'k'), () => writer.call('SET', 'k', 1)];
      const costs = [];
      for (const action of [write, read, read, write, write]) costs.push(await costOf(action));
      // Each replica gets a registration, and later sends a notification and gets a poll and an unregistration.
      t.deepEqual(costs, [0, 3, 0, 9, 0], `${nodes} nodes`);
    });
  }
});

test.serial('a replica whose table is full invalidates its oldest keys, and forgets the keys of idle nodes', (t) =>
  onHealthyCluster(3, 1, async (stage) => {
    const [origin, small] = stage.origins;
    await stage.callAt(small, ['CONFIG', 'SET', 'tracking-table-max-keys', 150]);
    const tracking = await TrackingClient.open(stage, '', origin);
    await tracking.client.call('MGET', ...KEYS);
    await stage.sleep(SECOND_US);
    t.deepEqual(tracking.received.flat(), KEYS.slice(0, 50));
    t.deepEqual(stage.origins.map(registeredAt), [0, 150, 150]);
    tracking.client.close();
    await stage.sleep(11 * SECOND_US);
    t.deepEqual(stage.origins.map(registeredAt), [0, 0, 0]);
  }),
);

test.serial('a read at a host does not overtake its registration', (t) =>
  onHealthyCluster(7, 1, async (stage) => {
    const board = primariesOf(stage, 'board');
    const [key] = KEYS.filter((each) => !primariesOf(stage, each).some((machine) => board.includes(machine)));
    const replicas = primariesOf(stage, key);
    const [origin] = stage.origins.filter((machine) => ![...board, ...replicas].includes(machine));
    const tracking = await TrackingClient.open(stage, '', origin);
    const writer = await stage.connect([replicas[0]]);
    await writer.call('ZADD', 'board', ...Array.from({ length: 600 }, (_, at) => [at, `p${at}`]).flat());
    const read = () =>
      tracking.client.multi([
        ['GET', key],
        ['ZRANK', 'board', 'p7'],
      ]);
    for (let left = 3; left > 0; left--) await read();
    t.true(stage.cluster.paths['job run at a host'] > 0);
    await writer.call('SET', key, 'old');
    await stage.sleep(SECOND_US);
    tracking.received.length = 0;
    for (const { host } of replicas) stage.cluster.small.cluster.network.stall(origin.host, host, 200_000);
    const [{ value }] = await Promise.all([read(), stage.sleep(50_000).then(() => writer.call('SET', key, 'new'))]);
    await stage.sleep(SECOND_US);
    t.true(`${value}` === 'new,7' || tracking.hasLost(key));
  }),
);

test.serial('a read through a relay does not overtake its registration, and can then be cached', (t) =>
  onHealthyCluster(6, 1, async (stage) => {
    const { network } = stage.cluster.small.cluster;
    const [replicas, origin] = [primariesOf(stage, 'k'), outsiderOf(stage, 'k')];
    const [leader, ...others] = replicas;
    const [tracking, writer] = [await TrackingClient.open(stage, '', origin), await stage.connect([leader])];
    network.drop(origin.host, leader.host, 60 * SECOND_US);
    await stage.sleep(5 * SECOND_US);
    tracking.received.length = 0;
    for (const { host } of others) network.stall(origin.host, host, 200_000);
    const read = () => tracking.client.call('EVAL', "return redis.call('GET', KEYS[1])", 1, 'k');
    await Promise.all([read(), stage.sleep(50_000).then(() => writer.call('SET', 'k', 'new'))]);
    await stage.sleep(SECOND_US);
    t.true(tracking.hasLost('k'));
    tracking.received.length = 0;
    await read();
    await stage.sleep(SECOND_US);
    t.false(tracking.hasLost('k'));
    await writer.call('SET', 'k', 'newer');
    await stage.sleep(SECOND_US);
    t.is(tracking.countOf('k'), 1);
  }),
);

test.serial('a key is not cached while its node cannot hear any primary', (t) =>
  onHealthyCluster(
    3,
    1,
    async (stage) => {
      const [primary, , origin] = primariesOf(stage, 'k');
      const tracking = await TrackingClient.open(stage, '', origin);
      stage.excuses = () => true;
      stage.cluster.small.cluster.network.drop(origin.host, primary.host, 10 * SECOND_US);
      for (const [waitUs, count] of [
        [4 * SECOND_US, 1],
        [SECOND_US, 1],
        [20 * SECOND_US, 0],
      ]) {
        await stage.sleep(waitUs);
        tracking.received.length = 0;
        t.is((await tracking.client.call('GET', 'k')).outcome, 'ok');
        await stage.sleep(SECOND_US);
        t.is(tracking.countOf('k'), count);
      }
    },
    { ...ROW, n: 1, r: 1, w: 1 },
  ),
);

test.serial('keys are invalidated while their partitions move to a new node, and back', (t) =>
  onHealthyCluster(
    3,
    1,
    async (stage) => {
      const { cluster } = stage;
      const [tracking, writer] = [await TrackingClient.open(stage, '', stage.origins[0]), await stage.connect()];
      const joiner = cluster.add();
      const cached = new Map<string, unknown>();
      /** Caches all keys, and writes a few of them, many times over. */
      const work = async (): Promise<void> => {
        for (let step = 0; step < 150; step++) {
          for (const key of KEYS) if (tracking.hasLost(key)) cached.delete(key);
          tracking.received.length = 0;
          for (const key of KEYS) if (!cached.has(key)) cached.set(key, (await tracking.client.call('GET', key)).value);
          const key = stage.random.pick(KEYS);
          await writer.call('SET', key, stage.unique('v'));
          await stage.sleep(400_000);
          t.true(tracking.hasLost(key), `${key} in step ${step}`);
        }
      };
      cluster.isThrottled = false;
      joiner.start();
      await work();
      t.true(registeredAt(joiner) > 0);
      const membership = joiner.node?.membership;
      assert(membership !== undefined && isElastic(membership));
      await Promise.all([membership.leave(), work()]);
      t.is(membership.state(), 'gone');
    },
    { ...ROW, n: 1, r: 1, w: 1 },
    {},
    { isElastic: true, partitionCount: 16 },
  ),
);

for (const [title, keyspace, protocolVersionMax] of [
  ['in a strict keyspace', { ...ROW, durability: 'log', sloppy: false, strict: true }, VERSION_MAX],
  ['over links of an earlier release', ROW, VERSION_MAX - 1],
] as const) {
  test.serial(`each write gives one invalidation ${title}`, (t) =>
    onHealthyCluster(
      4,
      1,
      async (stage) => {
        await stage.sleep(10 * SECOND_US);
        const clients = await Promise.all(stage.origins.map((machine) => TrackingClient.open(stage, '', machine)));
        for (const client of clients) await client.keepReading('k', ['GET', 'k']);
        for (const machine of stage.origins) {
          await stage.callAt(machine, ['INCR', 'k']);
          await stage.sleep(SECOND_US);
        }
        t.deepEqual(
          clients.map((client) => client.countOf('k')),
          [4, 4, 4, 4],
        );
      },
      keyspace,
      {},
      { protocolVersionMax },
    ),
  );
}

test.serial('a repeated CLIENT TRACKING ON BCAST waits for the reports of a slow node', (t) =>
  onHealthyCluster(5, 1, async (stage) => {
    const origin = outsiderOf(stage, 'k');
    const tracking = await TrackingClient.open(stage, 'BCAST', origin);
    const replicas = primariesOf(stage, 'k');
    for (const { host } of replicas) stage.cluster.small.cluster.network.stall(host, origin.host, 300_000);
    await stage.callAt(replicas[0], ['SET', 'k', 1]);
    await tracking.client.call('CLIENT', 'TRACKING', 'ON', 'BCAST');
    await stage.sleep(1_000);
    t.is(tracking.countOf('k'), 1);
  }),
);

test.serial('a registration that fails after tracking has ended does not undo the next one', (t) =>
  onHealthyCluster(5, 1, async (stage) => {
    // The origin is not the first fallback, which would store the write itself.
    const [leader, , silent, , origin] = stage.cluster.small.cluster.primariesOf('k', 5);
    const [tracking, writer] = [await TrackingClient.open(stage, '', origin), await stage.connect([leader])];
    stage.excuses = () => true;
    stage.cluster.small.cluster.network.stall(origin.host, silent.host, SECOND_US);
    await tracking.client.call('GET', 'k');
    const restarted = tracking.client.pipeline([
      ['CLIENT', 'TRACKING', 'OFF'],
      ['CLIENT', 'TRACKING', 'ON'],
      ['GET', 'k'],
    ]);
    await stage.sleep(100_000);
    silent.crash('process');
    await restarted;
    await stage.sleep(5 * SECOND_US);
    await tracking.client.call('GET', 'k');
    tracking.received.length = 0;
    await writer.call('SET', 'k', 'new');
    await stage.sleep(SECOND_US);
    t.true(tracking.hasLost('k'));
  }),
);

test.serial('a prefix that is added while its only replica is unreachable misses no write', (t) =>
  onHealthyCluster(
    3,
    1,
    async (stage) => {
      const [primary, , origin] = primariesOf(stage, 'k');
      await TrackingClient.open(stage, 'BCAST PREFIX other', origin);
      stage.excuses = () => true;
      stage.cluster.small.cluster.network.drop(origin.host, primary.host, 2 * SECOND_US);
      await stage.sleep(1.5 * SECOND_US);
      const tracking = await TrackingClient.open(stage, 'BCAST PREFIX k', origin);
      await stage.callAt(primary, ['SET', 'k', 'new']);
      await stage.sleep(20 * SECOND_US);
      t.true(tracking.hasLost('k'));
    },
    { ...ROW, n: 1, r: 1, w: 1 },
  ),
);
