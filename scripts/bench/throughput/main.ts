/**
 * `npm run bench`: benchmarks Cartwheel clusters against a redis-server on the same machine, alternating
 * redis-benchmark runs after a warm-up, and prints the medians. --compare adds clusters built from another revision.
 */

import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { orUsage } from '../../harness/processes/command-line.js';
import { startAll } from '../../harness/processes/local-nodes.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { UNBUNDLED_PROGRAM } from '../../harness/processes/node-start.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { freePorts } from '../../harness/processes/ports.js';
import { RedisServer } from '../../harness/processes/redis-server.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { type BenchCluster, clusterTarget, makeCluster, maxRss, redisTarget } from './bench-cluster.js';
import { type Comparison, comparisonOf, comparisonTable, NAMES } from './comparison.js';
import { medianRun } from './median.js';
import { type Options, parseOptions, USAGE } from './options.js';
import { type ClusterConfig, IDLE_BYTES_MAX, LOADED_BYTES_MAX, warmUpLoads } from './plan.js';
import { type MemoryResult, memoryTable, type Result, ratioOf, resultTable } from './report.js';
import { type BuiltRevision, buildRevision, RevisionError } from './revision.js';
import { runRounds, type TestRuns, warmUp } from './rounds.js';
import { strictStores, strictTable } from './strict.js';
import { systemsTable } from './systems.js';

const READY_MS = 30_000;
const STOP_MS = 10_000;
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

class Bench {
  readonly #options: Options;
  readonly #dir: string;
  readonly #redis: RedisServer;
  readonly #revision: BuiltRevision | undefined;
  /** The running nodes. */
  #nodes: readonly NodeProcess[] = [];

  constructor(options: Options, dir: string, redis: RedisServer, revision: BuiltRevision | undefined) {
    this.#options = options;
    this.#dir = dir;
    this.#redis = redis;
    this.#revision = revision;
  }

  async measure(contender: ClusterConfig): Promise<{ readonly testRuns: TestRuns[]; readonly memory: MemoryResult[] }> {
    progress(`starting ${contender.name}`);
    const clusters = await this.#makeClusters(contender);
    this.#nodes = clusters.flatMap(({ nodes }) => nodes);
    for (const { nodes } of clusters) await startAll(nodes, READY_MS);
    const idle = clusters.map(({ nodes }) => maxRss(nodes, 'now'));
    const targets = [...clusters.map(clusterTarget), redisTarget(this.#redis)];
    const report = (text: string): void => progress(`${contender.name}, ${text}`);
    const { loads, length, isQuick } = this.#options;
    const [requests, jobs] = isQuick ? [QUICK_WARM_UP_REQUESTS, QUICK_WARM_UP_JOBS] : [WARM_UP_REQUESTS, WARM_UP_JOBS];
    for (const load of warmUpLoads(loads)) {
      report(`${load.name}, warming up`);
      await warmUp(targets, load, load.prefix === undefined ? requests : jobs, report);
    }
    const testRuns: TestRuns[] = [];
    for (const load of loads) {
      testRuns.push(...(await runRounds(targets, load, length, report)));
    }
    const memory = clusters.map(({ name, nodes }, index) => ({
      contender: name === NAMES.present ? contender.name : `${contender.name} of ${this.#revision?.name}`,
      idleBytes: idle[index],
      loadedBytes: maxRss(nodes, 'most'),
    }));
    await Promise.all(this.#nodes.map((node) => node.stop(STOP_MS, () => progress(`node ${node.port} is killed`))));
    return { testRuns, memory };
  }

  kill(): void {
    for (const node of this.#nodes) node.signal('SIGKILL');
  }

  async #makeClusters(contender: ClusterConfig): Promise<BenchCluster[]> {
    // The other revision is compiled but not bundled. So this tree runs without bundling too, and only the revision
    // differs.
    const program = this.#revision === undefined ? undefined : UNBUNDLED_PROGRAM;
    const present = await makeCluster(NAMES.present, contender, this.#dir, program);
    if (this.#revision === undefined) return [present];
    return [await makeCluster(NAMES.revision, contender, this.#dir, this.#revision.program), present];
  }
}

function resultOf(contender: string, { load, test, runs }: TestRuns): Result {
  const [cluster, redis] = [NAMES.present, NAMES.redis].map((name) => medianRun(runs.get(name) ?? []));
  if (cluster === undefined || redis === undefined) throw new Error(`${load} was not measured`);
  return { contender, load, test, cluster, redis };
}

function progress(text: string): void {
  console.error(`… ${text}`);
}

async function run(options: Options): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-bench-'));
  let stop = (): void => undefined;
  onExit(() => {
    stop();
    removeDir(dir);
  });
  if (options.comparesSystems) return console.log(await systemsTable(dir, options.length, progress));
  if (options.isStrict) {
    const stores = await strictStores(dir);
    stop = () => {
      for (const store of stores) store.kill();
    };
    console.log(await strictTable(stores, options.length).finally(stop));
    return;
  }
  if (options.revision !== undefined) progress(`building ${options.revision}`);
  const revision =
    options.revision === undefined ? undefined : await buildRevision(options.revision, join(dir, 'revision'));
  const [redisPort = 0] = await freePorts(1);
  const redis = RedisServer.launch(redisPort, dir);
  const bench = new Bench(options, dir, redis, revision);
  stop = () => {
    redis.kill();
    bench.kill();
  };
  await redis.ready(READY_MS);
  const results: Result[] = [];
  const comparisons: Comparison[] = [];
  const memory: MemoryResult[] = [];
  for (const contender of options.contenders) {
    const measured = await bench.measure(contender);
    results.push(...measured.testRuns.map((testRun) => resultOf(contender.name, testRun)));
    if (revision) comparisons.push(...measured.testRuns.map((testRun) => comparisonOf(contender.name, testRun)));
    memory.push(...measured.memory);
  }
  redis.kill();
  if (revision) console.log(`\n${comparisonTable(comparisons, revision.name)}`);
  console.log(`\n${resultTable(results)}\n\n${memoryTable(memory, IDLE_BYTES_MAX, LOADED_BYTES_MAX)}`);
  console.log(`\n${LEGEND}${options.isQuick ? ` ${QUICK_LEGEND}` : ''}`);
  if (options.jsonPath === undefined) return;
  const stats = {
    results: results.map((result) => ({ ...result, ratio: ratioOf(result) })),
    memory,
    ...(revision && { revision: revision.name, comparisons }),
  };
  mkdirSync(dirname(options.jsonPath), { recursive: true });
  writeFileSync(options.jsonPath, `${JSON.stringify(stats, undefined, 2)}\n`);
}

const options = orUsage(parseOptions(process.argv.slice(2)), USAGE);
if (options !== undefined) {
  try {
    await run(options);
  } catch (error) {
    if (!(error instanceof RevisionError)) throw error;
    console.error(error.message);
    process.exitCode = 1;
  }
}
