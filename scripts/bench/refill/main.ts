/**
 * `npm run bench:refill`: replaces the disk of every node in turn under load, each as soon as `/readyz` reports the
 * previous node ready. Prints the refill rate and the clients' latency, and exits with 1 if a key is lost or misread.
 */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { percentileMs } from '../../harness/load/latencies.js';
import { HELP, orUsage } from '../../harness/processes/command-line.js';
import { localNodes, startAll } from '../../harness/processes/local-nodes.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { freePorts } from '../../harness/processes/ports.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { infoField } from '../../harness/processes/send-command.js';
import { pause, waitUntil } from '../../harness/processes/wait.js';
import { CheckedLoad } from './checked-load.js';

const USAGE = `Usage: npm run bench:refill -- [--keys 300000] [--nodes 3] [--rate 1000] [-- NODE OPTIONS]
  --rate  requests per second: half write new keys, and half read earlier ones`;
const START_MS = 120_000;
const REFILL_MS = 3_600_000;
const BASELINE_MS = 5_000;

interface Options {
  readonly keys: number;
  readonly nodeCount: number;
  readonly rate: number;
  readonly nodeArgs: readonly string[];
}

function parseOptions(args: string[]): Options | string {
  if (args.includes(HELP)) return HELP;
  const text = { type: 'string' } as const;
  try {
    const { values, positionals } = parseArgs({
      args,
      allowPositionals: true,
      options: { keys: text, nodes: text, rate: text },
    });
    const [keys, nodeCount, rate] = [values.keys ?? 300_000, values.nodes ?? 3, values.rate ?? 1000].map(Number);
    const isValid = [keys, nodeCount - 2, rate].every((value) => Number.isInteger(value) && value > 0);
    return isValid
      ? { keys, nodeCount, rate, nodeArgs: positionals }
      : 'expected positive integers, and at least 3 nodes';
  } catch (error) {
    return String(error);
  }
}

function waitUntilReady(consolePort: number): Promise<void> {
  return waitUntil('the node is ready', REFILL_MS, async () => {
    const response = await fetch(`http://127.0.0.1:${consolePort}/readyz`);
    const text = await response.text();
    return response.ok || text;
  });
}

function latencyText(load: CheckedLoad): string {
  const latencies = load.takeLatencies();
  return [50, 99].map((percentile) => `p${percentile} ${percentileMs(latencies, percentile).toFixed(1)} ms`).join(', ');
}

async function run({ keys, nodeCount, rate, nodeArgs }: Options): Promise<boolean> {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-refill-'));
  const free = await freePorts(3 * nodeCount);
  const clientPorts = free.splice(0, nodeCount);
  const ports = clientPorts.map((port, at) => ({ port, peerPort: free[2 * at], consolePort: free[2 * at + 1] }));
  const nodes = localNodes(dir, ports, nodeArgs);
  onExit(() => {
    for (const node of nodes) node.signal('SIGKILL');
    removeDir(dir);
  });
  await startAll(nodes, START_MS);
  for (const { consolePort } of ports) await waitUntilReady(consolePort);
  const load = new CheckedLoad();
  await load.use(clientPorts);
  await load.fill(keys);
  load.start(rate);
  await pause(BASELINE_MS);
  console.log(`before: ${latencyText(load)}`);

  for (const [at, node] of nodes.entries()) {
    await load.use(clientPorts.filter((port) => port !== node.port));
    await node.kill();
    removeDir(join(dir, `${node.port}`));
    const startMs = performance.now();
    void node.launch();
    await node.ready(0, START_MS);
    await waitUntilReady(ports[at].consolePort);
    const seconds = (performance.now() - startMs) / 1000;
    const received = Number(await infoField(node.port, 'all', 'transfer_keys_received'));
    const refill = `${received} keys in ${seconds.toFixed(1)} s, ${Math.round(received / seconds)} per second`;
    console.log(`disk ${at + 1}: ${refill}; ${latencyText(load)}`);
  }

  await load.use(clientPorts);
  const lost = await load.finish();
  console.log(
    `${lost} of ${load.acknowledged.length} keys lost, ${load.wrongReads} wrong reads, ${load.errors} errors`,
  );
  await Promise.all(nodes.map((node) => node.kill()));
  return lost === 0 && load.wrongReads === 0;
}

const options = orUsage(parseOptions(process.argv.slice(2)), USAGE);
if (options !== undefined) process.exitCode = (await run(options)) ? 0 : 1;
