/** Measures the CPU time and the traffic of loads, in alternating rounds. Needs Linux. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import { pause } from '../../harness/processes/wait.js';
import { CONCURRENCY, range } from '../apps/programs/life.js';
import type { Target } from '../apps/targets.js';
import type { Load } from './loads.js';

const WARM_UP_ROUNDS = 3;
/** Work that follows the replies counts too. */
const SETTLE_MS = 150;

/** One load on one build, with the cost of a request in each round. */
export interface Series {
  readonly load: string;
  readonly build: string;
  readonly pids: readonly number[];
  /** Ends the cluster, with its other loads. */
  readonly stop: () => unknown;
  readonly requests: number;
  readonly run: (requests: number) => Promise<void>;
  readonly cpuUs: number[];
  readonly bytes: number[];
}

/** Starts a cluster, and prepares the named loads on it. */
export async function prepareSeries(
  target: Target,
  nodes: number,
  loads: readonly (readonly [string, Load])[],
): Promise<Series[]> {
  const cluster = await target.start(nodes);
  const { pids, ports } = cluster;
  const clients = range(CONCURRENCY).map(
    (at) => new Redis(ports[at % nodes], '127.0.0.1', { maxRetriesPerRequest: null, retryStrategy: null }),
  );
  const stop = (): unknown => {
    for (const client of clients) client.disconnect();
    return cluster.stop();
  };
  const all: Series[] = [];
  for (const [load, { requestsPerRound: requests, prepare }] of loads)
    all.push({ load, build: target.name, pids, stop, requests, run: await prepare(clients), cpuUs: [], bytes: [] });
  return all;
}

export async function measureRounds(all: readonly Series[], rounds: number): Promise<void> {
  for (const _ of range(WARM_UP_ROUNDS)) for (const { requests, run } of all) await run(requests);
  for (const _ of range(rounds)) for (const series of all) await measure(series);
}

async function measure({ requests, pids, run, cpuUs, bytes }: Series): Promise<void> {
  const usedUs = (): number => cpuTimeUs(pids) ?? assert.fail('the CPU time of a node is unknown');
  const sentBytes = (): number => Number(/\blo:\s*(\d+)/.exec(readFileSync('/proc/net/dev', 'utf8'))?.[1]);
  const [startUs, startBytes] = [usedUs(), sentBytes()];
  await run(requests);
  await pause(SETTLE_MS);
  cpuUs.push((usedUs() - startUs) / requests);
  bytes.push((sentBytes() - startBytes) / requests);
}
