/**
 * `npm run bench`: benchmarks Cartwheel clusters against a redis-server on the same machine, alternating
 * redis-benchmark runs after a warm-up, and prints the medians. --compare adds clusters built from another revision.
 */

import { Cluster, scratchDir, startRedis } from '../../harness/processes/launcher.js';
import { UNBUNDLED_PROGRAM } from '../../harness/processes/node-start.js';
import type { RedisServer } from '../../harness/processes/redis-server.js';
import { defineScript, progress, saveJson } from '../../harness/script.js';
import { clusterTarget, maxRss, redisTarget } from './bench-cluster.js';
import { type Comparison, comparisonOf, comparisonTable, NAMES } from './comparison.js';
import { medianRun } from './median.js';
import { FLAGS, type Options, optionsOf } from './options.js';
import { type ClusterConfig, IDLE_BYTES_MAX, LOADED_BYTES_MAX, warmUpLoads } from './plan.js';
import { type MemoryResult, memoryTable, type Result, ratioOf, resultTable } from './report.js';
import { type BuiltRevision, buildRevision } from './revision.js';
import { runRounds, type TestRuns, warmUp } from './rounds.js';
import { measureStrict, strictTable } from './strict.js';
import { measureSystems, systemsTable } from './systems.js';

/**
 * Before the measurement all keys must exist, and V8 must have compiled most of the code, as in a server that has run
 * for half a minute. Otherwise its compiler shows in the p99.
 */
const WARM_UP_REQUESTS = 450_000;
const QUICK_WARM_UP_REQUESTS = 30_000;
const WARM_UP_JOBS = 5_000;
const QUICK_WARM_UP_JOBS = 1_000;

const LEGEND = 'ratio: throughput relative to redis-server, from alternating runs; target: the minimum ratio.';
const QUICK_LEGEND = 'Ratios from one short round, or from a busy machine, are not meaningful.';

async function measure(
  { name, nodeCount, nodeArgs }: ClusterConfig,
  { loads, length, quick }: Options,
  redis: RedisServer,
  revision: BuiltRevision | undefined,
) {
  progress(`starting ${name}`);
  // The other revision runs without bundling. So this tree then does too, and only the revision differs.
  const builds = [
    ...(revision ? [{ key: NAMES.revision, label: `${name} of ${revision.name}`, program: revision.program }] : []),
    { key: NAMES.present, label: name, program: revision && UNBUNDLED_PROGRAM },
  ];
  const clusters: Cluster[] = [];
  for (const { program } of builds)
    clusters.push(await Cluster.start(nodeCount, nodeArgs, { runtimeOf: () => ({ program }) }));
  const idle = clusters.map((cluster) => maxRss(cluster, 'now'));
  const targets = [...clusters.map((cluster, at) => clusterTarget(cluster, builds[at].key)), redisTarget(redis)];
  const [requests, jobs] = quick ? [QUICK_WARM_UP_REQUESTS, QUICK_WARM_UP_JOBS] : [WARM_UP_REQUESTS, WARM_UP_JOBS];
  for (const load of warmUpLoads(loads)) {
    progress(`${load.name}, warming up`);
    await warmUp(targets, load, load.prefix === undefined ? requests : jobs);
  }
  const testRuns: TestRuns[] = [];
  for (const load of loads) testRuns.push(...(await runRounds(targets, load, length)));
  const memory = clusters.map((cluster, at) => ({
    contender: builds[at].label,
    idleBytes: idle[at],
    loadedBytes: maxRss(cluster, 'most'),
  }));
  for (const cluster of clusters) await cluster.stop();
  return { testRuns, memory };
}

function resultOf(contender: string, { load, test, runs }: TestRuns): Result {
  const [cluster, redis] = [NAMES.present, NAMES.redis].map((name) => medianRun(runs.get(name) ?? []));
  if (cluster === undefined || redis === undefined) throw new Error(`${load} was not measured`);
  return { contender, load, test, cluster, redis };
}

async function run(options: Options): Promise<void> {
  if (options.systems || options.strict) {
    const [measureAll, tableOf] = options.systems ? [measureSystems, systemsTable] : [measureStrict, strictTable];
    const tests = await measureAll(options.length);
    console.log(tableOf(tests));
    return saveJson(options.json, tests);
  }
  if (options.compare !== undefined) progress(`building ${options.compare}`);
  const revision = options.compare === undefined ? undefined : await buildRevision(options.compare, scratchDir());
  const redis = await startRedis();
  const results: Result[] = [];
  const comparisons: Comparison[] = [];
  const memory: MemoryResult[] = [];
  for (const contender of options.contenders) {
    const measured = await measure(contender, options, redis, revision);
    results.push(...measured.testRuns.map((testRun) => resultOf(contender.name, testRun)));
    if (revision) comparisons.push(...measured.testRuns.map((testRun) => comparisonOf(contender.name, testRun)));
    memory.push(...measured.memory);
  }
  if (revision) console.log(`\n${comparisonTable(comparisons, revision.name)}`);
  console.log(`\n${resultTable(results)}\n\n${memoryTable(memory, IDLE_BYTES_MAX, LOADED_BYTES_MAX)}`);
  console.log(`\n${LEGEND}${options.quick ? ` ${QUICK_LEGEND}` : ''}`);
  saveJson(options.json, {
    results: results.map((result) => ({ ...result, ratio: ratioOf(result) })),
    memory,
    ...(revision && { revision: revision.name, comparisons }),
  });
}

export const script = defineScript(FLAGS, (values) => run(optionsOf(values)));
