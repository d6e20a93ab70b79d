/**
 * `npm run profile`: starts a cluster, loads it with redis-benchmark, and profiles one node's CPU time and then its
 * allocations. Prints both by cost centre and by function, and saves the profiles.
 */

import { mkdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { Cluster } from '../../harness/processes/launcher.js';
import { UNBUNDLED_PROGRAM } from '../../harness/processes/node-start.js';
import { defineScript, progress } from '../../harness/script.js';
import { runLoad } from '../throughput/load-run.js';
import { FLAGS, type Options, optionsOf } from './plan.js';
import { type Recorded, startRecording, stopRecording, withRecorder } from './recording.js';
import { asCpuTime, centreTable, functionTable, idleShare, threadTable } from './report.js';
import { type AllocationNode, allocationCosts, type CpuProfile, cpuCosts } from './self-costs.js';
import { MAIN_THREAD, type ThreadTimes, threadTimes, timesBetween } from './threads.js';

const TOP = 25;
const PROBE_REQUESTS = 10_000;

/** Runs all of the load's tests concurrently with `requests` requests each, and returns the lowest rate. */
async function drive(port: number, { load }: Options, requests: number): Promise<number> {
  const measured = await Promise.all(load.tests.map((test) => runLoad(port, load, test, requests)));
  return Math.min(...measured.map(({ operationsPerSecond }) => operationsPerSecond));
}

async function run(options: Options): Promise<void> {
  const { load, nodes, profiled, seconds, warmUpRequests } = options;
  progress(`starting ${nodes} nodes`);
  const cluster = await Cluster.start(nodes, options.nodeArgs, {
    runtimeOf: (each, at) => (at === profiled ? { program: UNBUNDLED_PROGRAM, ...withRecorder(each) } : {}),
  });
  const [port, node] = [cluster.ports[0], cluster.nodes[profiled]];
  progress('warming up');
  // Write the keys first, so that reads hit.
  await runLoad(port, load, 'SET', warmUpRequests);
  await drive(port, options, warmUpRequests);
  const rate = await drive(port, options, PROBE_REQUESTS * Math.min(load.pipeline, 4));
  const requestsEach = Math.max(PROBE_REQUESTS, Math.round(rate * seconds));
  const requests = requestsEach * load.tests.length;
  const record = async (what: Recorded, path: string): Promise<ThreadTimes> => {
    progress(`recording ${what} for ${requests} requests`);
    await startRecording(node, what);
    const before = threadTimes(node.pid ?? 0);
    await drive(port, options, requestsEach);
    const after = threadTimes(node.pid ?? 0);
    await stopRecording(node, what, path);
    return timesBetween(before, after);
  };
  const file = resolve(options.dir, `${load.name}-node${profiled + 1}`);
  mkdirSync(resolve(options.dir), { recursive: true });
  const threads = await record('cpu', `${file}.cpuprofile`);
  await record('allocations', `${file}.heapprofile`);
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

export const script = defineScript(FLAGS, (values) => run(optionsOf(values)));
