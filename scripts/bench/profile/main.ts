/**
 * `npm run profile`: starts a cluster, loads it with redis-benchmark, and profiles one node's CPU time and then its
 * allocations. Prints both by cost centre and by function, and saves the profiles.
 */
import { mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { orUsage } from '../../harness/processes/command-line.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { runLoad } from '../throughput/load-run.js';
import { type Options, parseOptions, USAGE } from './plan.js';
import { ProfiledCluster } from './profiled-cluster.js';
import { asCpuTime, centreTable, functionTable, idleShare, threadTable } from './report.js';
import { type AllocationNode, allocationCosts, type CpuProfile, cpuCosts } from './self-costs.js';
import { MAIN_THREAD } from './threads.js';

const TOP = 25;
const PROBE_REQUESTS = 10_000;

/** Runs all of the load's tests concurrently with `requests` requests each, and returns the lowest rate. */
async function drive(port: number, { load }: Options, requests: number): Promise<number> {
  const measured = await Promise.all(load.tests.map((test) => runLoad(port, load, test, requests)));
  return Math.min(...measured.map(({ operationsPerSecond }) => operationsPerSecond));
}

async function profile(options: Options, cluster: ProfiledCluster): Promise<void> {
  const { load, nodes, profiled, seconds, warmUpRequests } = options;
  progress(`starting ${nodes} nodes`);
  await cluster.start();
  progress('warming up');
  // Write the keys first, so that reads hit.
  await runLoad(cluster.port, load, 'SET', warmUpRequests);
  await drive(cluster.port, options, warmUpRequests);
  const rate = await drive(cluster.port, options, PROBE_REQUESTS * Math.min(load.pipeline, 4));
  const requestsEach = Math.max(PROBE_REQUESTS, Math.round(rate * seconds));
  const requests = requestsEach * load.tests.length;
  const run = (): Promise<number> => drive(cluster.port, options, requestsEach);
  const file = resolve(options.dir, `${load.name}-node${profiled + 1}`);
  mkdirSync(resolve(options.dir), { recursive: true });
  progress(`recording CPU time for ${requests} requests`);
  const threads = await cluster.record('cpu', `${file}.cpuprofile`, run);
  progress(`recording allocations for ${requests} requests`);
  await cluster.record('allocations', `${file}.heapprofile`, run);
  await cluster.stop();

  const times = cpuCosts(JSON.parse(readFileSync(`${file}.cpuprofile`, 'utf8')) as CpuProfile);
  const heap = JSON.parse(readFileSync(`${file}.heapprofile`, 'utf8')) as { readonly head: AllocationNode };
  const cpu = { costs: asCpuTime(times, threads.get(MAIN_THREAD)), requests };
  const allocations = { costs: allocationCosts(heap.head), requests };
  console.log(
    `\nNode ${profiled + 1} of ${nodes} (${options.nodeArgs.join(' ')}), ${load.name}, ${requests} requests\n`,
  );
  console.log(`${centreTable(cpu, allocations)}\nidle: ${idleShare(times)} of the time\n`);
  console.log(`${threadTable(threads, requests)}\n`);
  console.log(`${functionTable(cpu, 'µs', TOP)}\n`);
  console.log(`${functionTable(allocations, 'bytes', TOP)}\n`);
  console.log(`For Chrome's DevTools or a flame graph: ${file}.cpuprofile and .heapprofile`);
}

function progress(text: string): void {
  console.error(`… ${text}`);
}

async function run(options: Options): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-profile-'));
  const cluster = await ProfiledCluster.make(dir, options);
  onExit(() => {
    cluster.kill();
    removeDir(dir);
  });
  await profile(options, cluster);
}

const options = orUsage(parseOptions(process.argv.slice(2)), USAGE);
if (options !== undefined) await run(options);
