/** What the benchmark does to one cluster: fill it, warm it up, and measure a load. */

import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import { sendCommand } from '../../harness/processes/send-command.js';
import { pause } from '../../harness/processes/wait.js';
import { ScriptError } from '../../harness/script.js';
import type { Servers } from '../apps/application-run.js';
import { ClosedLoop, type Concurrency, type Source } from './closed-loop.js';
import { type Client, type LoadName, requestsOf, type SlotRange } from './requests.js';

/** The start of a run is not measured, because it includes the cost of new connections. */
const RAMP_MS = 400;
const FILL_CONCURRENCY: Concurrency = { connections: 4, depth: 16 };

export interface Workload {
  readonly load: LoadName;
  readonly client: Client;
}

/** Creates the keys that `GET` reads. */
export async function fill(servers: Servers): Promise<void> {
  const sources = await sourcesOf(servers, [{ load: 'SET', client: 'aware' }], (requests) => requests.pop());
  await (await ClosedLoop.start(sources, FILL_CONCURRENCY)).finish();
}

/** Runs a mix of the workloads without measuring it. */
export async function warmUp(
  servers: Servers,
  workloads: readonly Workload[],
  concurrency: Concurrency,
  seconds: number,
): Promise<void> {
  const loop = await ClosedLoop.start(await sourcesOf(servers, workloads, anyOf), concurrency);
  await pause(seconds * 1000);
  await loop.stop();
}

/** Returns the CPU time of all processes per request, in µs. Rejects with `ScriptError` if a request fails. */
export async function measure(
  servers: Servers,
  workload: Workload,
  concurrency: Concurrency,
  seconds: number,
): Promise<number> {
  const loop = await ClosedLoop.start(await sourcesOf(servers, [workload], anyOf), concurrency);
  await pause(RAMP_MS);
  const [startReplies, startUs] = [loop.replies, cpuTimeUs(servers.pids)];
  await pause(seconds * 1000);
  const [replies, endUs] = [loop.replies - startReplies, cpuTimeUs(servers.pids)];
  await loop.stop();
  if (startUs === undefined || endUs === undefined)
    throw new ScriptError('The CPU time is unknown: a server has ended, or this system has no /proc.');
  if (replies === 0 || endUs === startUs) throw new ScriptError('A run was too short to measure. Raise --seconds.');
  return (endUs - startUs) / replies;
}

/** Reads the slot map for every run, because masters can change. */
async function sourcesOf(
  { ports }: Servers,
  workloads: readonly Workload[],
  take: (requests: string[]) => string | undefined,
): Promise<Source[]> {
  const ranges = (await sendCommand(ports[0], 'CLUSTER', 'SLOTS')) as SlotRange[];
  return ports.map((port) => {
    const requests = workloads.flatMap(({ load, client }) => requestsOf(load, client, port, ranges));
    return { port, next: () => take(requests) };
  });
}

function anyOf(requests: readonly string[]): string | undefined {
  return requests[Math.floor(Math.random() * requests.length)];
}
