/**
 * `npm run bench:refill`: replaces the disk of every node in turn under load, each as soon as the previous node
 * is ready. Prints the refill rate and the clients' latency, and exits with 1 if a key is lost or misread.
 */

import { integer, text, type Values } from '../../harness/flags.js';
import { percentileMs } from '../../harness/load/latencies.js';
import { Cluster, whenReady } from '../../harness/processes/launcher.js';
import { infoField } from '../../harness/processes/send-command.js';
import { pause } from '../../harness/processes/wait.js';
import { defineScript, JSON_FLAG, saveJson } from '../../harness/script.js';
import { CheckedLoad } from './checked-load.js';

const FLAGS = {
  keys: integer('keys to write first').or(300_000),
  nodes: integer('the size of the cluster', 3).or(3),
  rate: integer('requests per second: half write new keys, and half read earlier ones').or(1000),
  json: JSON_FLAG,
  operands: text('-- OPTION', 'options for every node').repeated(),
};
const BASELINE_MS = 5_000;

export interface RefillResults {
  /** The time runs from the node's start until it is ready. */
  readonly disks: { readonly received: number; readonly seconds: number }[];
  /** The clients' requests that failed. */
  readonly errors: number;
}

function latencyText(load: CheckedLoad): string {
  const latencies = load.takeLatencies();
  return [50, 99].map((percentile) => `p${percentile} ${percentileMs(latencies, percentile).toFixed(1)} ms`).join(', ');
}

async function run({ keys, nodes: nodeCount, rate, json, operands }: Values<typeof FLAGS>): Promise<void> {
  const cluster = await Cluster.start(nodeCount, operands);
  const { nodes, ports: clientPorts } = cluster;
  for (const node of nodes) await whenReady(node);
  const load = new CheckedLoad();
  await load.use(clientPorts);
  await load.fill(keys);
  load.start(rate);
  await pause(BASELINE_MS);
  console.log(`before: ${latencyText(load)}`);

  const disks: RefillResults['disks'] = [];
  for (const [at, node] of nodes.entries()) {
    await load.use(clientPorts.filter((port) => port !== node.port));
    await cluster.wipe(node);
    const startMs = performance.now();
    void node.launch();
    await whenReady(node);
    const seconds = (performance.now() - startMs) / 1000;
    const received = Number(await infoField(node.port, 'all', 'transfer_keys_received'));
    disks.push({ received, seconds });
    const refill = `${received} keys in ${seconds.toFixed(1)} s, ${Math.round(received / seconds)} per second`;
    console.log(`disk ${at + 1}: ${refill}; ${latencyText(load)}`);
  }

  await load.use(clientPorts);
  const lost = await load.finish();
  console.log(
    `${lost} of ${load.acknowledged.length} keys lost, ${load.wrongReads} wrong reads, ${load.errors} errors`,
  );
  saveJson(json, { disks, errors: load.errors } satisfies RefillResults);
  process.exitCode = lost === 0 && load.wrongReads === 0 ? 0 : 1;
}

export const script = defineScript(FLAGS, run);
