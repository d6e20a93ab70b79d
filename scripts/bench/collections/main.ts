/** `npm run bench -- collections`: the CPU time and the traffic of a request on a small collection. Needs Linux. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { integer, someOf, text, type Values } from '../../harness/flags.js';
import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import { pause } from '../../harness/processes/wait.js';
import { defineScript } from '../../harness/script.js';
import { textTable } from '../../harness/text-table.js';
import { CONCURRENCY, range } from '../apps/programs/life.js';
import { baseline, workingTree } from '../apps/targets.js';
import { median } from '../throughput/median.js';
import { LOADS } from './loads.js';

const NAMES = Object.keys(LOADS);
const WARM_UP_ROUNDS = 3;
/** Work that follows the replies counts too. */
const SETTLE_MS = 150;
const NODE_ARGS = ['--maxmemory', '100mb'];
const FLAGS = {
  only: someOf('loads', NAMES),
  nodes: integer('the size of the cluster', 1, 99).or(1),
  rounds: integer('rounds after the warm-up, alternating between loads and builds; medians are shown', 1, 99).or(5),
  compare: text('REV', 'also run this git revision, or the built checkout in this directory'),
};

/** One load on one build, with the cost of a request in each round. */
interface Series {
  readonly load: string;
  readonly build: string;
  readonly pids: readonly number[];
  readonly run: (requests: number) => Promise<void>;
  readonly cpuUs: number[];
  readonly bytes: number[];
}

async function prepare({ compare, only: loads, nodes }: Values<typeof FLAGS>): Promise<Series[]> {
  const targets = [workingTree(NODE_ARGS)];
  if (compare !== undefined) targets.unshift(await baseline(compare, NODE_ARGS));
  const all: Series[] = [];
  for (const target of targets) {
    const { pids, ports } = await target.start(nodes);
    const clients = range(CONCURRENCY).map(
      (at) => new Redis(ports[at % nodes], '127.0.0.1', { maxRetriesPerRequest: null, retryStrategy: null }),
    );
    for (const load of loads)
      all.push({ load, build: target.name, pids, run: await LOADS[load].prepare(clients), cpuUs: [], bytes: [] });
  }
  return loads.flatMap((load) => all.filter((series) => series.load === load));
}

async function measure({ load, pids, run, cpuUs, bytes }: Series): Promise<void> {
  const usedUs = (): number => cpuTimeUs(pids) ?? assert.fail('the CPU time of a node is unknown');
  const sentBytes = (): number => Number(/\blo:\s*(\d+)/.exec(readFileSync('/proc/net/dev', 'utf8'))?.[1]);
  const [requests, startUs, startBytes] = [LOADS[load].requestsPerRound, usedUs(), sentBytes()];
  await run(requests);
  await pause(SETTLE_MS);
  cpuUs.push((usedUs() - startUs) / requests);
  bytes.push((sentBytes() - startBytes) / requests);
}

function report(all: readonly Series[]): void {
  const rows = all.map(({ load, build, cpuUs, bytes }) => {
    const [first] = all.filter((series) => series.load === load);
    const ratio = median(cpuUs.map((us, round) => us / first.cpuUs[round]));
    return [load, build, median(cpuUs).toFixed(0), ratio.toFixed(2), median(bytes).toFixed(0)];
  });
  console.log(textTable(['per request', 'build', 'CPU µs of all nodes', '÷ first build', 'loopback bytes'], rows));
}

export const script = defineScript(FLAGS, async (options) => {
  const all = await prepare(options);
  for (const _ of range(WARM_UP_ROUNDS)) for (const { load, run } of all) await run(LOADS[load].requestsPerRound);
  for (const _ of range(options.rounds)) for (const series of all) await measure(series);
  report(all);
});
