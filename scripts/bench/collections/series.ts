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
  readonly requests: number;
  readonly run: (requests: number) => Promise<void>;
  readonly cpuUs: number[];
  readonly bytes: number[];
}

/** Waits for the work of these processes that follows a round. */
type Settle = (pids: readonly number[]) => Promise<unknown>;

/** Starts a cluster, and prepares the named loads on it. */
export async function prepareSeries(
  target: Target,
  nodes: number,
  loads: readonly (readonly [string, Load])[],
): Promise<Series[]> {
  const { pids, ports } = await target.start(nodes);
  const clients = range(CONCURRENCY).map(
    (at) => new Redis(ports[at % nodes], '127.0.0.1', { maxRetriesPerRequest: null, retryStrategy: null }),
  );
  const all: Series[] = [];
  for (const [load, { requestsPerRound: requests, prepare }] of loads)
    all.push({ load, build: target.name, pids, requests, run: await prepare(clients), cpuUs: [], bytes: [] });
  return all;
}

export async function measureRounds(
  all: readonly Series[],
  rounds: number,
  settle: Settle = () => pause(SETTLE_MS),
): Promise<void> {
  for (const _ of range(WARM_UP_ROUNDS)) for (const { requests, run } of all) await run(requests);
  for (const { pids } of all) await settle(pids);
  for (const _ of range(rounds)) for (const series of all) await measure(series, settle);
}

async function measure({ requests, pids, run, cpuUs, bytes }: Series, settle: Settle): Promise<void> {
  const usedUs = (): number => cpuTimeUs(pids) ?? assert.fail('the CPU time of a node is unknown');
  const sentBytes = (): number => Number(/\blo:\s*(\d+)/.exec(readFileSync('/proc/net/dev', 'utf8'))?.[1]);
  const [startUs, startBytes] = [usedUs(), sentBytes()];
  await run(requests);
  await settle(pids);
  cpuUs.push((usedUs() - startUs) / requests);
  bytes.push((sentBytes() - startBytes) / requests);
}
