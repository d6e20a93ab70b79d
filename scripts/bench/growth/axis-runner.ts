/** Runs the steps of an axis against a fresh Cartwheel cluster and a fresh redis-server. */
import { Cluster, startRedis } from '../../harness/processes/launcher.js';
import { progress } from '../../harness/script.js';
import { fillKeys } from '../background/fill.js';
import { clusterTarget, maxRss, redisTarget } from '../throughput/bench-cluster.js';
import { processMemory } from '../throughput/memory.js';
import { PLAIN } from '../throughput/plan.js';
import { type Run, runRounds, warmUp } from '../throughput/rounds.js';
import { type Axis, requestsMin, type Step } from './axes.js';
import type { Options } from './options.js';
import type { Outcome } from './report.js';

const WARM_UP_REQUESTS = 30_000;
/** Per-connection limits on in-flight value bytes and requests while filling. */
const FILL_BYTES = 256 * 1024;
const FILL_REQUESTS = 64;
const KEY_DIGITS = 12;

/** A failed step is recorded and does not stop later steps. */
export async function measureAxis(axis: Axis, { nodes, nodeArgs, seconds }: Options): Promise<Outcome[]> {
  const [cluster, redis] = await Promise.all([Cluster.start(nodes, nodeArgs), startRedis()]);
  const targets = [clusterTarget(cluster), redisTarget(redis)];
  await warmUp(targets, { ...PLAIN, pipeline: 16 }, WARM_UP_REQUESTS);
  const outcomes: Outcome[] = [];
  let filled: Step | undefined;
  for (const step of axis.steps) {
    const { label, load } = step;
    progress(`${axis.name}: ${label}`);
    for (const test of load.tests) {
      let runs: Run[] = [];
      let fault: string | undefined;
      try {
        for (const ports of [cluster.ports, [redis.port]]) await fill(ports, step, filled);
        filled = step;
        const length = { rounds: 1, runSeconds: seconds, requestsMin: requestsMin(load) };
        const [result] = await runRounds(targets, { ...load, tests: [test] }, length);
        runs = [...result.runs.values()].flat();
      } catch (error) {
        fault = errorText(error);
      }
      const memory = { nodeBytes: maxRss(cluster, 'now'), redisBytes: processMemory(redis.pid ?? 0)?.now };
      outcomes.push({ label, test, fault, cluster: runs[0], redis: runs[1], ...memory });
    }
  }
  redis.kill();
  await cluster.stop();
  return outcomes;
}

/** Adds to the keys of the step `filled` those that redis-benchmark draws from, so that every read finds its key. */
function fill(ports: readonly number[], { keys, load: { valueBytes, database } }: Step, filled?: Step): Promise<void> {
  const from = filled?.load.valueBytes === valueBytes && filled.load.database === database ? filled.keys : 0;
  const inFlight = Math.max(1, Math.min(FILL_REQUESTS, Math.floor(FILL_BYTES / valueBytes)));
  return fillKeys(ports, { from, to: keys, database, keyOf: benchmarkKey, value: 'x'.repeat(valueBytes), inFlight });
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
