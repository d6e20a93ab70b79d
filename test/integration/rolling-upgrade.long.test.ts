/** A cluster of the previous release is upgraded to this build under load, one node at a time, as the manual describes. */
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { buildRevision } from '../../scripts/bench/throughput/revision.js';
import type { NodeProcess } from '../../scripts/harness/processes/node-process.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { infoFields, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitForConvergence } from '../../scripts/verify/chaos/convergence.js';
import { SEED } from '../run-mode.js';
import { Prng } from '../simulation/prng.js';
import { CATCH_UP_MS, STOP_MS, TestCluster, temporaryDir, waitUntilCaughtUp } from './processes.js';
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

const RELEASE = 'adab41750786b35eef004fbda695a292804f3375';
const RELEASE_VERSION = '0.1.0';
const NODE_COUNT = 3;
/** The minimum of acknowledged requests per operation and node, while all nodes are up and while one is down. */
const REQUESTS_ALL_UP = 80;
const REQUESTS_ONE_DOWN = 20;
/** The states of the cluster: the release alone, then for each node its downtime and the time after its upgrade. */
const STATE_COUNT = 1 + 2 * NODE_COUNT;
const PROBLEMS_SHOWN = 30;
const TEST_MS = 1_800_000;

const buildDir = temporaryDir();
let releaseProgram: string;

test.before(async (t) => {
  t.timeout(TEST_MS);
  const built = await buildRevision(RELEASE, join(buildDir, 'release')).catch((error: Error) => {
    throw new Error(
      `Could not build release ${RELEASE}, which must be in the git history (in a shallow clone, run "git fetch --unshallow"): ${error.message}`,
    );
  });
  releaseProgram = built.program;
});

test.after.always(() => removeDir(buildDir));

for (const shutdown of ['stopped', 'killed'] as const) {
  test.serial(`a rolling upgrade loses and repeats no write when the old nodes are ${shutdown}`, async (t) => {
    t.timeout(TEST_MS);
    const args = ['--enable-debug-command', 'local'];
    const cluster = await TestCluster.start({ nodeCount: NODE_COUNT, program: releaseProgram, args });
    t.teardown(() => cluster.close());
    const { ports } = cluster;

    const prng = new Prng(SEED);
    const lists = new Lists(prng.fork(), STATE_COUNT);
    const maps = [new LargeMap(HASH), new LargeMap(SORTED_SET)];
    const workloads = [new Transfers(prng.fork()), new Counters(prng.fork()), lists, ...maps];
    for (const workload of [lists, ...maps]) await withClient(cluster.node(0).port, (client) => workload.fill(client));
    const load = new UpgradeLoad(ports, workloads, prng);
    t.teardown(() => load.close());

    /** Keeps the cluster in its state until these nodes have served every operation, and a small list has become large. */
    async function serve(through: readonly number[], count: number): Promise<void> {
      const key = lists.growNext();
      await load.serve(through, count);
      for (const port of through) t.true(Number(await sendCommand(port, 'LLEN', key)) > SMALL_COLLECTION_MAX, key);
    }

    await assertBuilds(t, cluster, 0);
    await serve(ports, REQUESTS_ALL_UP);
    for (const [index, port] of ports.entries()) {
      await waitUntilCaughtUp(ports);
      const old = cluster.node(index);
      if (shutdown === 'killed') await old.kill();
      else t.is((await old.stop(STOP_MS, () => undefined))?.code, 0, old.logTail());
      const others = ports.filter((other) => other !== port);
      await serve(others, REQUESTS_ONE_DOWN);
      await cluster.upgrade(index);
      // Requests count for the mixed state only once the upgraded node has caught up and does its full share of the work.
      await waitUntilCaughtUp(ports);
      await serve(ports, REQUESTS_ALL_UP);
      await assertBuilds(t, cluster, index + 1);
    }
    await load.drain();
    t.log('failed requests:', Object.fromEntries(load.failures));
    assertNone(t, load.unexpectedErrors, 'unexpected errors');

    for (const port of ports) assertNone(t, await violations(workloads, port), `through port ${port}`);
    const keys = workloads.flatMap((workload) => workload.keys);
    await waitForConvergence(() => cluster.nodes, keys, CATCH_UP_MS, t.log);
    for (const port of ports) assertNone(t, await violations(workloads, port), `through port ${port}, after repair`);
    await assertPlantedFaultsAreFound(t, workloads, cluster.node(0).port);
  });
}

/** Asserts that the first `upgradedCount` nodes run this build, and the others the release. */
async function assertBuilds(t: ExecutionContext, cluster: TestCluster, upgradedCount: number): Promise<void> {
  const expected = cluster.nodes.map((_, index) => (index < upgradedCount ? 'current' : 'release'));
  t.deepEqual(await Promise.all(cluster.nodes.map(buildOf)), expected);
}

async function buildOf({ port }: NodeProcess): Promise<string> {
  return (await infoFields(port, 'server')).get('cartwheel_version') === RELEASE_VERSION ? 'release' : 'current';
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
