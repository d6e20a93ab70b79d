/**
 * A cluster of an earlier release is upgraded to this build under load, one node at a time, as the manual describes.
 */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { VERSION_MAX } from '../../cluster/wire/versions.js';
import { buildRevision } from '../../scripts/bench/throughput/revision.js';
import { NodeProcess } from '../../scripts/harness/processes/node-process.js';
import { NODE_PROGRAM } from '../../scripts/harness/processes/node-start.js';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { waitForConvergence } from '../../scripts/verify/chaos/convergence.js';
import { placementText } from '../../server/monitoring/status/placement-text.js';
import type { ClusterStatus } from '../../server/monitoring/status/status-fields.js';
import { queryStopObstacle } from '../../server/monitoring/status/stop-obstacle.js';
import { SEED } from '../run-mode.js';
import { Prng } from '../simulation/world/prng.js';
import { logLines } from './log-lines.js';
import { CATCH_UP_MS, READY_MS, STOP_MS, TestCluster, temporaryDir, waitUntilCaughtUp } from './processes.js';
import { addLink, SECRET } from './sites/site-fixtures.js';
import { UpgradeLoad } from './upgrade-load.js';
import {
  Counters,
  HASH,
  LargeMap,
  Lists,
  SMALL_COLLECTION_MAX,
  SORTED_SET,
  Transfers,
  type Workload,
} from './upgrade-workloads.js';

const RELEASE_1_0 = { name: '1.0.0', commit: 'b428d4648cfb9e84fdd73289f87ada85498c36db', protocol: 14 };
const RELEASE_1_1 = { name: '1.1.0', commit: '85583302a195d449dcf4ce8bc148bb01eeddb834', protocol: 15 };
const RELEASE_1_2 = { name: '1.2.0', commit: 'e8711b58b83e32b795d8a029dda0028054c4d9f4', protocol: 16 };
type Release = typeof RELEASE_1_0;
const NODE_COUNT = 3;
/** The minimum of acknowledged requests per operation and node, while all nodes are up and while one is down. */
const REQUESTS_ALL_UP = 80;
const REQUESTS_ONE_DOWN = 20;
/** The states of the cluster: the release alone, then for each node its downtime and the time after its upgrade. */
const STATE_COUNT = 1 + 2 * NODE_COUNT;
const PROBLEMS_SHOWN = 30;
const TEST_MS = 1_800_000;

const buildDir = temporaryDir();
const programs = new Map<Release, string>();

async function programOf(release: Release): Promise<string> {
  const built = programs.get(release);
  if (built !== undefined) return built;
  const { program } = await buildRevision(release.commit, join(buildDir, release.name)).catch((error: Error) => {
    throw new Error(
      `Could not build commit ${release.commit}, which must be in the git history (in a shallow clone, run "git fetch --unshallow"): ${error.message}`,
    );
  });
  programs.set(release, program);
  return program;
}

test.after.always(() => removeDir(buildDir));

for (const [release, shutdown] of [
  [RELEASE_1_1, 'stopped'],
  [RELEASE_1_1, 'killed'],
  [RELEASE_1_2, 'stopped'],
  [RELEASE_1_2, 'killed'],
] as const) {
  test.serial(
    `a rolling upgrade from ${release.name} loses and repeats no write when the old nodes are ${shutdown}`,
    async (t) => {
      t.timeout(TEST_MS);
      const args = ['--enable-debug-command', 'local'];
      const cluster = await TestCluster.start({ nodeCount: NODE_COUNT, program: await programOf(release), args });
      t.teardown(() => cluster.close());
      const { ports } = cluster;

      const prng = new Prng(SEED);
      const lists = new Lists(prng.fork(), STATE_COUNT);
      const maps = [new LargeMap(HASH), new LargeMap(SORTED_SET)];
      const workloads = [new Transfers(prng.fork()), new Counters(prng.fork()), lists, ...maps];
      for (const workload of [lists, ...maps])
        await withClient(cluster.node(0).port, (client) => workload.fill(client));
      const load = new UpgradeLoad(ports, workloads, prng);
      t.teardown(() => load.close());

      /**
       * Keeps the cluster in its state until these nodes have served every operation, and a small list has become
       * large.
       */
      async function serve(through: readonly number[], count: number): Promise<void> {
        const key = lists.growNext();
        await load.serve(through, count);
        for (const port of through) t.true(Number(await sendCommand(port, 'LLEN', key)) > SMALL_COLLECTION_MAX, key);
      }

      await assertBuilds(t, cluster, release, 0);
      await serve(ports, REQUESTS_ALL_UP);
      for (const [index, port] of ports.entries()) {
        await waitUntilStoppable(port);
        const old = cluster.node(index);
        if (shutdown === 'killed') await old.kill();
        else t.is((await old.stop(STOP_MS, () => undefined))?.code, 0, old.logTail());
        const others = ports.filter((other) => other !== port);
        await serve(others, REQUESTS_ONE_DOWN);
        await cluster.upgrade(index);
        // Requests count for the mixed state only once the upgraded node has caught up and does its full share of the
        // work.
        await waitUntilCaughtUp(ports);
        await serve(ports, REQUESTS_ALL_UP);
        await assertBuilds(t, cluster, release, index + 1);
      }
      await waitUntilFinalized(cluster);
      await load.drain();
      t.log('failed requests:', Object.fromEntries(load.failures));
      assertNone(t, load.unexpectedErrors, 'unexpected errors');

      for (const port of ports) assertNone(t, await violations(workloads, port), `through port ${port}`);
      const keys = workloads.flatMap((workload) => workload.keys);
      await waitForConvergence(() => cluster.nodes, keys, CATCH_UP_MS, t.log);
      for (const port of ports) assertNone(t, await violations(workloads, port), `through port ${port}, after repair`);
      await assertPlantedFaultsAreFound(t, workloads, cluster.node(0).port);
    },
  );
}

test.serial('five nodes are upgraded from 1.2.0 and converted to neighbour placement, and lose no write', async (t) => {
  t.timeout(TEST_MS);
  const args = ['--enable-debug-command', 'local', '--transfer-settle-ms', '3000'];
  const cluster = await TestCluster.start({ nodeCount: 5, program: await programOf(RELEASE_1_2), args });
  t.teardown(() => cluster.close());
  const { ports } = cluster;
  const prng = new Prng(SEED);
  const lists = new Lists(prng.fork(), STATE_COUNT);
  const maps = [new LargeMap(HASH), new LargeMap(SORTED_SET)];
  const workloads = [new Transfers(prng.fork()), new Counters(prng.fork()), lists, ...maps];
  for (const workload of [lists, ...maps]) await withClient(ports[0], (client) => workload.fill(client));
  // These keys are written once, so only the transfers can bring them to their new replicas.
  const resting = Array.from({ length: 2_000 }, (_, at) => `resting:${at}`);
  await withClient(ports[0], (client) => Promise.all(resting.map((key) => client.set(key, key))));
  const load = new UpgradeLoad(ports, workloads, prng);
  t.teardown(() => load.close());
  const convert = () => withClient(ports[0], (client) => client.call('DYNAMO', 'PLACEMENT', 'CONVERT'));
  const statusAt = async (port: number): Promise<ClusterStatus> =>
    JSON.parse(`${await sendCommand(port, 'DYNAMO', 'STATUS')}`);

  await load.serve(ports, REQUESTS_ONE_DOWN);
  for (const [index, port] of ports.entries()) {
    if (index > 0) await t.throwsAsync(convert, { message: /not upgraded/ });
    await waitUntilStoppable(port);
    t.is((await cluster.node(index).stop(STOP_MS, () => undefined))?.code, 0);
    lists.growNext();
    await load.serve(ports.toSpliced(index, 1), REQUESTS_ONE_DOWN);
    await cluster.upgrade(index);
    await waitUntilCaughtUp(ports);
    await load.serve(ports, REQUESTS_ONE_DOWN);
    t.is((await statusAt(port)).placement, 'scattered');
  }
  await waitUntilFinalized(cluster);

  lists.growNext();
  t.log('plan:', String(await convert()));
  t.true((await statusAt(ports[0])).nodes.some(({ toReceive }) => toReceive > 0));
  lists.growNext();
  await waitUntil('the replicas have moved', TEST_MS, async () => {
    await load.serve(ports, REQUESTS_ONE_DOWN);
    const texts = (await Promise.all(ports.map(statusAt))).map(placementText);
    return texts.every((text) => text === 'neighbours') || texts.join('; ');
  });
  await load.serve(ports, REQUESTS_ALL_UP);
  await load.drain();
  t.log('failed requests:', Object.fromEntries(load.failures));
  assertNone(t, load.unexpectedErrors, 'unexpected errors');
  for (const port of ports) {
    assertNone(t, await violations(workloads, port), `through port ${port}`);
    t.deepEqual(await withClient(port, (client) => client.mget(resting)), resting);
  }
  await waitForConvergence(
    () => cluster.nodes,
    [...resting, ...workloads.flatMap(({ keys }) => keys)],
    CATCH_UP_MS,
    t.log,
  );
  await assertPlantedFaultsAreFound(t, workloads, ports[0]);
});

for (const release of [RELEASE_1_1, RELEASE_1_2]) {
  test.serial(`a rolling upgrade of two linked sites from ${release.name} loses and repeats no write`, async (t) => {
    t.timeout(TEST_MS);
    const [fra, nyc] = [await startOldSite(t, 'fra', release), await startOldSite(t, 'nyc', release)];
    await addLink(nyc.cluster.node(0), fra.linkPort);
    const clusters = [fra.cluster, nyc.cluster];
    const ports = clusters.flatMap((cluster) => cluster.ports);

    const prng = new Prng(SEED);
    const lists = new Lists(prng.fork(), STATE_COUNT);
    const maps = [new LargeMap(HASH), new LargeMap(SORTED_SET)];
    const shared = [new Counters(prng.fork()), ...maps];
    // Sites do not isolate transfers or pops from each other, so each of these workloads runs at one site.
    const local = [new Transfers(prng.fork()), lists];
    for (const workload of [lists, ...maps]) await withClient(ports[0], (client) => workload.fill(client));
    await waitUntilShipped(ports);
    const loads = clusters.map((cluster, at) => new UpgradeLoad(cluster.ports, [...shared, local[at]], prng.fork()));
    for (const load of loads) t.teardown(() => load.close());
    const serve = (downPort?: number) =>
      Promise.all(
        loads.map((load, at) => {
          const through = clusters[at].ports.filter((port) => port !== downPort);
          return load.serve(through, REQUESTS_ONE_DOWN);
        }),
      );

    await serve();
    for (const cluster of prng.pick([clusters, clusters.toReversed()])) {
      for (const [index, port] of cluster.ports.entries()) {
        await assertBuilds(t, cluster, release, index);
        await waitUntilStoppable(port);
        t.is((await cluster.node(index).stop(STOP_MS, () => undefined))?.code, 0);
        lists.growNext();
        await serve(port);
        await cluster.upgrade(index);
        await waitUntilCaughtUp(cluster.ports);
        await serve();
      }
      await waitUntilFinalized(cluster);
      await waitUntilShipped(ports);
    }
    await Promise.all(loads.map((load) => load.drain()));
    for (const load of loads) {
      t.log('failed requests:', Object.fromEntries(load.failures));
      assertNone(t, load.unexpectedErrors, 'unexpected errors');
    }
    await waitUntilShipped(ports);
    const workloads = [...shared, ...local];
    for (const port of ports) assertNone(t, await violations(workloads, port), `through port ${port}`);
    await assertPlantedFaultsAreFound(t, workloads, ports[0]);
  });
}

test.serial(
  'a node that is upgraded too early says so, and release 1.1.0 takes its directory from there',
  async (t) => {
    t.timeout(TEST_MS);
    const [older, previous] = [await programOf(RELEASE_1_0), await programOf(RELEASE_1_1)];
    const cluster = await TestCluster.start({ nodeCount: NODE_COUNT, program: older });
    t.teardown(() => cluster.close());
    const nodes = [...cluster.nodes];
    t.teardown(() => Promise.all(nodes.map((node) => node.kill())).then(() => undefined));
    let count = 0;
    const replace = async (at: number, program: string): Promise<void> => {
      await nodes[at].stop(STOP_MS, () => undefined);
      nodes[at] = new NodeProcess({ ...nodes[at].start, program });
      void nodes[at].launch();
      await nodes[at].ready(NODE_COUNT - 1, READY_MS);
      await waitUntilCaughtUp(cluster.ports);
      for (const port of cluster.ports) t.is(await sendCommand(port, 'HINCRBY', 'hash', 'count', '1'), ++count);
    };
    const refuse = async (at: number, reason: RegExp): Promise<void> => {
      await nodes[at].stop(STOP_MS, () => undefined);
      const early = new NodeProcess({ ...nodes[at].start, program: NODE_PROGRAM });
      t.teardown(() => early.kill());
      t.not((await early.launch()).code, 0);
      t.regex(early.logTail(), /upgraded too early: .*Start release 1\.1\.0 on this data directory/);
      t.regex(early.logTail(), reason);
    };

    await refuse(0, /uses the peer protocol of a release before 1\.1\.0/);
    await replace(0, previous);
    await replace(1, previous);
    // Only a node that has not finalized 1.1.0 can answer.
    await nodes[2].stop(STOP_MS, () => undefined);
    await refuse(0, /has not finished its upgrade to release 1\.1\.0/);
    nodes[2] = new NodeProcess(nodes[2].start);
    void nodes[2].launch();
    await replace(0, previous);
    await replace(2, previous);
    for (const at of nodes.keys()) await replace(at, NODE_PROGRAM);
    await waitUntilFinalized({ nodes });
  },
);

for (const release of [RELEASE_1_1, RELEASE_1_2]) {
  // The releases have an older RocksDB, which must read the files of this one.
  test.serial(
    `until finalization, release ${release.name} reads values of all sizes that this build wrote`,
    async (t) => {
      t.timeout(TEST_MS);
      const old = await programOf(release);
      const args = ['--protocol-version-max', `${release.protocol}`];
      const cluster = await TestCluster.start({ nodeCount: 1, program: old, args });
      t.teardown(() => cluster.close());
      let node = cluster.node(0);
      t.teardown(() => node.kill());
      const values = new Map<string, Buffer>();
      for (const shutdown of ['stopped', 'killed']) {
        for (const program of [NODE_PROGRAM, old]) {
          await withClient(node.port, async (client) => {
            for (const bytes of [0, 100, 1_900, 2_000, 2_020, 2_040, 2_048, 70_000, 1_000_000]) {
              const [key, value] = [`key:${values.size}`, randomBytes(bytes)];
              await client.set(key, value);
              values.set(key, value);
            }
          });
          if (shutdown === 'killed') await node.kill();
          else t.is((await node.stop(STOP_MS, () => undefined))?.code, 0, node.logTail());
          node = new NodeProcess({ ...node.start, program });
          void node.launch();
          await node.ready(0, READY_MS);
          await withClient(node.port, async (client) => {
            for (const [key, value] of values) t.true((await client.getBuffer(key))?.equals(value), key);
          });
        }
      }
    },
  );
}

async function startOldSite(
  t: ExecutionContext,
  name: string,
  release: Release,
): Promise<{ cluster: TestCluster; linkPort: number }> {
  const program = await programOf(release);
  const secretFile = join(buildDir, `${name}-secret`);
  writeFileSync(secretFile, SECRET);
  const linkPorts = await freePorts(NODE_COUNT);
  const cluster = await TestCluster.start({
    nodeCount: NODE_COUNT,
    program,
    args: ['--partitions', '16', '--site-name', name, '--link-secret-file', secretFile],
    argsOf: (index) => ['--link-port', `${linkPorts[index]}`],
  });
  t.teardown(() => cluster.close());
  return { cluster, linkPort: linkPorts[0] };
}

/** Waits until the other site has all writes that these nodes have acknowledged. */
async function waitUntilShipped(ports: readonly number[]): Promise<void> {
  await Promise.all(
    ports.map((port) =>
      withClient(port, async (client) => {
        const count = await client.call('DYNAMO', 'WAITSITES', 1, CATCH_UP_MS);
        if (count !== 1) throw new Error(`the writes of node ${port} have not reached the other site`);
      }),
    ),
  );
}

function waitUntilStoppable(port: number): Promise<void> {
  const address = { host: '127.0.0.1', port, credentials: undefined, tls: undefined };
  return waitUntil('the node can stop', CATCH_UP_MS, async () => (await queryStopObstacle(address))?.reason ?? true);
}

async function waitUntilFinalized({ nodes }: { readonly nodes: readonly NodeProcess[] }): Promise<void> {
  const isFinalized = ({ start }: NodeProcess): boolean =>
    logLines(start.logPath).some(
      ({ msg, version }) => version === VERSION_MAX && `${msg}`.startsWith('all nodes speak the latest'),
    );
  await waitUntil('the upgrade is finalized', READY_MS, () => nodes.every(isFinalized) || 'a node has not logged it');
}

/** Asserts that the first `upgradedCount` nodes run this build, and the others the release. */
async function assertBuilds(
  t: ExecutionContext,
  cluster: TestCluster,
  release: Release,
  upgradedCount: number,
): Promise<void> {
  const expected = cluster.nodes.map((_, index) => (index < upgradedCount ? VERSION_MAX : release.protocol));
  t.deepEqual(await Promise.all(cluster.nodes.map(protocolOf)), expected);
}

async function protocolOf({ port }: NodeProcess): Promise<number> {
  return Number(String(await sendCommand(port, 'CONFIG', 'GET', 'protocol-version-max')).split(',')[1]);
}

function assertNone(t: ExecutionContext, problems: readonly string[], context: string): void {
  t.deepEqual(problems.slice(0, PROBLEMS_SHOWN), [], `${context}: ${problems.length} in total`);
}

function violations(workloads: readonly Workload[], port: number): Promise<string[]> {
  return withClient(port, async (client) => (await Promise.all(workloads.map((one) => one.violations(client)))).flat());
}

/** Tests the checks themselves: damages the data of each workload, and expects a violation for each change. */
async function assertPlantedFaultsAreFound(
  t: ExecutionContext,
  workloads: readonly Workload[],
  port: number,
): Promise<void> {
  // No pop reaches the list that grew last, so none can explain a missing element.
  const list = `list:growing:${STATE_COUNT - 1}`;
  const faults: readonly (readonly [command: string, violation: string])[] = [
    ['INCRBY receipt:0 2', 'receipt:0: applied too often'],
    ['INCRBY account:0 1000000', 'account:0: differs'],
    ['INCRBY counter:0 1000', 'counter:0: applied too often'],
    ['DEL counter:1', 'counter:1: lost'],
    [`RPUSH ${list} e1`, `${list} e1: applied too often`],
    [`LREM ${list} 1 e2`, `${list}: lost e2`],
    [`HDEL ${HASH.key} initial:1`, `${HASH.key} initial:1: is undefined`],
    [`ZINCRBY ${SORTED_SET.key} 1 initial:1`, `${SORTED_SET.key} initial:1: is -1`],
  ];
  for (const [command] of faults) await sendCommand(port, ...command.split(' '));
  const found = await violations(workloads, port);
  for (const [command, violation] of faults) {
    t.true(
      found.some((text) => text.startsWith(violation)),
      `${command} was not detected: ${found.join('; ')}`,
    );
  }
}

async function withClient<T>(port: number, use: (client: Redis) => Promise<T>): Promise<T> {
  const client = new Redis(port, '127.0.0.1', { autoResendUnfulfilledCommands: false, retryStrategy: () => null });
  try {
    return await use(client);
  } finally {
    client.disconnect();
  }
}
