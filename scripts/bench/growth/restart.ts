/** Measures shutdown and startup time, for a single node or for one node of a running cluster. */

import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import { Cluster } from '../../harness/processes/launcher.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { connectedPeers, infoField, sendCommand } from '../../harness/processes/send-command.js';
import { waitUntil } from '../../harness/processes/wait.js';
import { progress } from '../../harness/script.js';
import { textTable } from '../../harness/text-table.js';
import { fillKeys } from '../background/fill.js';
import { benchmarkKey } from './axis-runner.js';

const READY_MS = 120_000;
const BUILT_MS = 600_000;
const STOP_MS = 300_000;
const POLL_MS = 5;
const VALUE_BYTES = 100;
const IN_FLIGHT = 64;
const US_PER_MS = 1000;

export const STOP_SIGNALS = ['SIGTERM', 'SIGKILL'] as const;
/** After SIGKILL the node must read its journal, and build its Merkle trees again. */
export type StopSignal = (typeof STOP_SIGNALS)[number];

/** Timings of one restart. `stopMs` is measured from the signal, and the others from the launch of the new process. */
export interface Restart {
  readonly keys: number;
  readonly nodes: number;
  readonly ending: StopSignal;
  readonly stopMs: number;
  readonly pongMs: number;
  /** CPU time used until the first PONG, if available. */
  readonly pongCpuMs: number | undefined;
  /** Time until the node serves an existing key. */
  readonly getMs: number;
  /** Time until the node reaches all peers and reports `cluster_state:ok`. */
  readonly healthyMs: number;
  /** Time until all Merkle trees are built. */
  readonly treesMs: number;
  /** Time until all keys are counted and the cache is warm. */
  readonly warmMs: number;
}

/** Measures a restart after each stop signal, with `keys` keys. */
export async function measureRestarts(
  { nodes: count, nodeArgs }: { readonly nodes: number; readonly nodeArgs: readonly string[] },
  keys: number,
): Promise<Restart[]> {
  const cluster = await Cluster.start(count, nodeArgs);
  const [first] = cluster.nodes;
  const restarts: Restart[] = [];
  for (const ending of STOP_SIGNALS) {
    progress(`${count} nodes, ${keys.toLocaleString('en-US')} keys: writing them, then ${ending}`);
    // Rewrite all keys each time, so that the latest writes are in the buffer and journal at shutdown.
    const value = ending.padEnd(VALUE_BYTES, 'x');
    const write = { from: 0, to: keys, keyOf: benchmarkKey, value, inFlight: IN_FLIGHT };
    await fillKeys(cluster.ports, write);
    const stopMs = await stopNode(first, ending);
    restarts.push({ keys, nodes: count, ending, stopMs, ...(await timeStart(first, count, keys, value)) });
  }
  await cluster.stop();
  return restarts;
}

export function restartTable(restarts: readonly Restart[]): string {
  const header = ['restart after', 'keys', 'ended', 'PONG', 'CPU then', 'GET', 'healthy', 'trees', 'all counted'];
  const rows = restarts.map((restart) => [
    `${restart.nodes === 1 ? 'single node' : `one of ${restart.nodes}`}, ${restart.ending}`,
    restart.keys.toLocaleString('en-US'),
    ...[restart.stopMs, restart.pongMs, restart.pongCpuMs, restart.getMs, restart.healthyMs, restart.treesMs]
      .concat(restart.warmMs)
      .map((ms) => (ms === undefined ? '?' : Math.round(ms).toLocaleString('en-US'))),
  ]);
  return `${textTable(header, rows)}\nTimes in ms. Shutdown is measured from the signal, the rest from the start of the new process.`;
}

async function stopNode(node: NodeProcess, ending: StopSignal): Promise<number> {
  // SIGKILL would lose buffered writes, whereas a clean shutdown flushes them.
  if (ending === 'SIGKILL') await waitUntil('all is written', READY_MS, () => isWritten(node.port), POLL_MS);
  const fromMs = performance.now();
  if (ending === 'SIGKILL') await node.kill();
  else {
    const how = await node.stop(STOP_MS, () => undefined);
    if (how?.code !== 0) throw new Error(`node ${node.port} did not shut down cleanly:\n${node.logTail()}`);
  }
  return performance.now() - fromMs;
}

async function isWritten(port: number): Promise<true | string> {
  const dirty = await infoField(port, 'persistence', 'store_dirty_entries');
  return dirty === '0' || `${dirty} dirty entries remain`;
}

async function timeStart(node: NodeProcess, count: number, keys: number, value: string) {
  const { port } = node;
  const fromMs = performance.now();
  void node.launch();
  const until = async (what: string, deadlineMs: number, condition: () => Promise<boolean>): Promise<number> => {
    await waitUntil(what, deadlineMs, async () => (await condition()) || 'not yet', POLL_MS);
    return performance.now() - fromMs;
  };
  const pongMs = await until('PONG', READY_MS, async () => (await sendCommand(port, 'PING')) === 'PONG');
  const cpuUs = node.pid === undefined ? undefined : cpuTimeUs([node.pid]);
  const key = benchmarkKey(keys - 1);
  const getMs = await until('a GET', READY_MS, async () => (await sendCommand(port, 'GET', key)) === value);
  const healthyMs = await until('healthy', READY_MS, async () => {
    const info = String(await sendCommand(port, 'CLUSTER', 'INFO'));
    return info.includes('cluster_state:ok') && (await connectedPeers(port)) >= count - 1;
  });
  const treesMs = await until('its trees', BUILT_MS, async () => areBuilt(await sendCommand(port, 'DYNAMO', 'SYNC')));
  const warmMs = await until('all counted', BUILT_MS, async () => (await infoField(port, 'dynamo', 'warm')) === '1');
  const pongCpuMs = cpuUs === undefined ? undefined : cpuUs / US_PER_MS;
  return { pongMs, pongCpuMs, getMs, healthyMs, treesMs, warmMs };
}

/** Whether a `DYNAMO SYNC` reply (alternating names and values) reports all trees as built. */
export function areBuilt(reply: unknown): boolean {
  if (!Array.isArray(reply)) return false;
  const field = (name: string): unknown => reply[reply.indexOf(name) + 1];
  return field('partitions') === field('built');
}
