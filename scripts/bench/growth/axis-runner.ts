/** Runs the steps of an axis against a fresh Cartwheel cluster and a fresh redis-server. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { startAll } from '../../harness/processes/local-nodes.js';
import { freePorts } from '../../harness/processes/ports.js';
import { RedisServer } from '../../harness/processes/redis-server.js';
import { fillKeys } from '../background/fill.js';
import { type BenchCluster, clusterTarget, makeCluster, maxRss, redisTarget } from '../throughput/bench-cluster.js';
import { NAMES } from '../throughput/comparison.js';
import { medianRun } from '../throughput/median.js';
import { processMemory } from '../throughput/memory.js';
import { type Load, PLAIN } from '../throughput/plan.js';
import { type Progress, runRounds, type TestRuns, warmUp } from '../throughput/rounds.js';
import { type Axis, requestsMin, type Step } from './axes.js';
import type { Options } from './options.js';
import type { Outcome } from './report.js';

const READY_MS = 60_000;
const STOP_MS = 30_000;
const WARM_UP_REQUESTS = 30_000;
/** Per-connection limits on in-flight value bytes and requests while filling. */
const FILL_BYTES = 256 * 1024;
const FILL_REQUESTS = 64;
const KEY_DIGITS = 12;

type RunnerOptions = Pick<Options, 'nodes' | 'nodeArgs' | 'runSeconds'>;

export class AxisRunner {
  readonly #options: RunnerOptions;
  readonly #cluster: BenchCluster;
  readonly #redis: RedisServer;
  readonly #dir: string;
  readonly #progress: Progress;
  /** The data set written so far. */
  #filled = { keys: 0, valueBytes: 0, database: 0 };

  private constructor(
    options: RunnerOptions,
    cluster: BenchCluster,
    redis: RedisServer,
    dir: string,
    progress: Progress,
  ) {
    this.#options = options;
    this.#cluster = cluster;
    this.#redis = redis;
    this.#dir = dir;
    this.#progress = progress;
  }

  /** Creates the runner, with data under `dir`. Call `start` before measuring. */
  static async make(dir: string, name: string, options: RunnerOptions, progress: Progress): Promise<AxisRunner> {
    const own = join(dir, name);
    const contender = { name: 'cluster', nodeCount: options.nodes, nodeArgs: options.nodeArgs };
    const cluster = await makeCluster(NAMES.present, contender, own, undefined);
    const [redisPort = 0] = await freePorts(1);
    return new AxisRunner(options, cluster, RedisServer.launch(redisPort, dir), own, progress);
  }

  /** Waits until all servers are ready, then warms up the JIT. */
  async start(): Promise<void> {
    await Promise.all([this.#redis.ready(READY_MS), startAll(this.#cluster.nodes, READY_MS)]);
    this.#progress('warming up');
    await warmUp(this.#targets, { ...PLAIN, pipeline: 16 }, WARM_UP_REQUESTS, this.#progress);
  }

  /** Measures every step of the axis. A failed step is recorded and does not stop later steps. */
  async measure(axis: Axis): Promise<Outcome[]> {
    const outcomes: Outcome[] = [];
    for (const step of axis.steps) outcomes.push(...(await this.#measureStep(step)));
    return outcomes;
  }

  async stop(): Promise<void> {
    const late = (port: number) => () => this.#progress(`node ${port} did not stop; killing it`);
    await Promise.all(this.#cluster.nodes.map((node) => node.stop(STOP_MS, late(node.port))));
    this.#redis.kill();
    rmSync(this.#dir, { recursive: true, force: true });
  }

  kill(): void {
    this.#redis.kill();
    for (const node of this.#cluster.nodes) node.signal('SIGKILL');
  }

  get #targets() {
    return [clusterTarget(this.#cluster), redisTarget(this.#redis)];
  }

  async #measureStep({ label, load, keys }: Step): Promise<Outcome[]> {
    const outcomes: Outcome[] = [];
    for (const test of load.tests) {
      const report: Progress = (text) => this.#progress(`${label}: ${text}`);
      let result: TestRuns | undefined;
      let fault: string | undefined;
      try {
        await this.#fill(keys, load);
        const length = { rounds: 1, runSeconds: this.#options.runSeconds, requestsMin: requestsMin(load) };
        [result] = await runRounds(this.#targets, { ...load, tests: [test] }, length, report);
      } catch (error) {
        fault = errorText(error);
      }
      outcomes.push({ label, test, fault, ...this.#stats(result) });
    }
    return outcomes;
  }

  #stats(result: TestRuns | undefined) {
    const [cluster, redis] = [NAMES.present, NAMES.redis].map((name) => {
      const runs = result?.runs.get(name);
      return runs && medianRun(runs);
    });
    const { pid } = this.#redis;
    const redisBytes = pid === undefined ? undefined : processMemory(pid)?.now;
    return { cluster, redis, nodeBytes: maxRss(this.#cluster.nodes, 'now'), redisBytes };
  }

  /** Writes the keys that redis-benchmark draws from, so that every read finds its key. */
  async #fill(keys: number, { valueBytes, database }: Load): Promise<void> {
    const isSame = this.#filled.valueBytes === valueBytes && this.#filled.database === database;
    const from = isSame ? this.#filled.keys : 0;
    if (from >= keys) return;
    this.#progress(`writing ${(keys - from).toLocaleString('en-US')} keys`);
    const range = {
      from,
      to: keys,
      database,
      keyOf: benchmarkKey,
      value: 'x'.repeat(valueBytes),
      inFlight: Math.max(1, Math.min(FILL_REQUESTS, Math.floor(FILL_BYTES / valueBytes))),
    };
    const ports = this.#cluster.nodes.map(({ port }) => port);
    await fillKeys(ports, range);
    await fillKeys([this.#redis.port], range);
    this.#filled = { keys, valueBytes, database };
  }
}

/** Returns a key name in the format of `redis-benchmark -r`. */
export function benchmarkKey(index: number): string {
  return `key:${String(index).padStart(KEY_DIGITS, '0')}`;
}

/** Extracts the first lines of an error from redis-benchmark's verbose output. */
function errorText(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  const lines = text.split('\n').filter((line) => line.trim() !== '' && !line.startsWith('"'));
  return lines.slice(0, 3).join(' ').slice(0, 300);
}
