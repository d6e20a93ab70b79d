/** Runs the same load on several servers in interleaved rounds, so that machine noise affects them all. */

import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import { progress } from '../../harness/script.js';
import { runLoad, runSpread } from './load-run.js';
import type { Measurement } from './measurement.js';
import { DUE_JOBS, isQueueTest, type Load, type Test } from './plan.js';
import type { Meter } from './queue-load.js';

const REQUESTS_MIN = 20_000;
const JOBS_MIN = 400;
/** Size of the probe run that estimates throughput, as a fraction of the minimum request count. */
const PROBE_SHARE = 0.5;
const REQUESTS_MAX = 3_000_000;

/** Attempts per run. A node on a busy machine may reject a request, which makes redis-benchmark exit. */
const ATTEMPTS = 4;

/** A cluster or redis-server to benchmark. */
export interface BenchTarget {
  readonly name: string;
  readonly port: number;
  /** If set, the clients are spread over these ports instead. */
  readonly allPorts?: readonly number[];
  readonly pids: readonly number[];
  /** Whether `redis-benchmark --cluster` can be used. */
  readonly isCluster: boolean;
}

/** The results of one run. */
export interface Run extends Measurement {
  /** CPU µs per request across all the target's processes, if available. */
  readonly cpuUs: number | undefined;
}

/** Results of one test and load: one run per round, keyed by target name. */
export interface TestRuns {
  readonly load: string;
  readonly test: Test;
  readonly runs: ReadonlyMap<string, readonly Run[]>;
}

/** The number and duration of runs. */
export interface RunLength {
  readonly rounds: number;
  /** The approximate length of a run. */
  readonly runSeconds: number;
  /** Minimum requests per run. Defaults to 20,000, or 400 for queue jobs. */
  readonly requestsMin?: number;
}

/** Runs each of the load's tests on all targets. */
export async function runRounds(targets: readonly BenchTarget[], load: Load, length: RunLength): Promise<TestRuns[]> {
  const results: TestRuns[] = [];
  for (const test of load.tests) {
    const requests = await requestsOfAll(targets, load, test, length);
    const runs = new Map(targets.map(({ name }): [string, Run[]] => [name, []]));
    for (let round = 0; round < length.rounds; round++) {
      progress(`${load.name} ${test}, round ${round + 1} of ${length.rounds}`);
      for (const target of rotated(targets, round)) {
        const count = requests.get(target) ?? length.requestsMin ?? REQUESTS_MIN;
        const run = await withRetries(() => measure(target, load, test, count));
        runs.get(target.name)?.push(run);
      }
    }
    results.push({ load: load.name, test, runs });
  }
  return results;
}

/** Runs a load without measuring it. */
export async function warmUp(targets: readonly BenchTarget[], load: Load, requests: number): Promise<void> {
  for (const test of load.tests) {
    for (const target of targets) {
      await withRetries(() => runOn(target, load, test, requests));
    }
  }
}

/** Returns the first successful attempt's result, or rejects with the last error. */
async function withRetries<T>(attempt: () => Promise<T>): Promise<T> {
  for (let left = ATTEMPTS - 1; ; left--) {
    try {
      return await attempt();
    } catch (error) {
      if (left === 0) throw error;
      progress(`retrying: ${error instanceof Error ? error.message.trimEnd() : String(error)}`);
    }
  }
}

/** Rotates the list, so that each round starts with a different target. */
export function rotated<T>(all: readonly T[], round: number): T[] {
  const first = round % all.length;
  return [...all.slice(first), ...all.slice(0, first)];
}

async function measure(target: BenchTarget, load: Load, test: Test, requests: number): Promise<Run> {
  let cpuUs: number | undefined;
  const measured = await runOn(target, load, test, requests, async (part) => {
    const beforeUs = cpuTimeUs(target.pids);
    const measurement = await part();
    const afterUs = cpuTimeUs(target.pids);
    if (beforeUs !== undefined && afterUs !== undefined) cpuUs = (afterUs - beforeUs) / requests;
    return measurement;
  });
  return { ...measured, cpuUs };
}

/**
 * Probes each target to find a request count that takes about `runSeconds`, which also warms it up. All clusters use
 * the slowest cluster's count.
 */
async function requestsOfAll(
  targets: readonly BenchTarget[],
  load: Load,
  test: Test,
  { runSeconds, requestsMin = isQueueTest(test) ? JOBS_MIN : REQUESTS_MIN }: RunLength,
): Promise<Map<BenchTarget, number>> {
  if (test === 'first-due') return new Map(targets.map((target) => [target, DUE_JOBS]));
  const counts = new Map<BenchTarget, number>();
  for (const target of targets) {
    const probe = Math.ceil(requestsMin * PROBE_SHARE) * Math.min(load.pipeline, 4);
    const probed = (): Promise<Measurement> => runOn(target, load, test, probe);
    const { operationsPerSecond } = await withRetries(probed);
    const wanted = Math.round(operationsPerSecond * runSeconds);
    counts.set(target, Math.min(REQUESTS_MAX, Math.max(requestsMin, wanted)));
  }
  const clusters = targets.filter(({ isCluster }) => isCluster);
  const minCount = Math.min(...clusters.map((cluster) => counts.get(cluster) ?? REQUESTS_MAX));
  for (const cluster of clusters) counts.set(cluster, minCount);
  return counts;
}

function runOn(target: BenchTarget, load: Load, test: Test, requests: number, meter?: Meter): Promise<Measurement> {
  if (target.allPorts !== undefined) return runSpread(target.allPorts, load, test, requests, meter);
  // A standalone server has no cluster mode, and gets one thread.
  return runLoad(target.port, target.isCluster ? load : { ...load, cluster: false, threads: 1 }, test, requests, meter);
}
