/**
 * Times `cartwheel import` and `cartwheel follow` on many small keys against `redis-cli --pipe` into redis-server, and
 * measures client latency during the copy.
 *
 * `npm run import-speed -- [--keys 200000] [--value-bytes 10] [--rounds 1] [--rate 1000] [--replace]`
 *
 * CPU time covers the client and all servers. On a busy machine it is more reliable than elapsed time.
 */
import { spawn } from 'node:child_process';
import { closeSync, createWriteStream, openSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { parseArgs } from 'node:util';
import { decode, emptyHistogram, percentileMs } from '../harness/load/latencies.js';
import { cpuTimeUs, exitedChildrenUs } from '../harness/processes/cpu-time.js';
import { localNodes, startAll } from '../harness/processes/local-nodes.js';
import type { NodeProcess } from '../harness/processes/node-process.js';
import { NODE_PROGRAM, nodeFlags } from '../harness/processes/node-start.js';
import { freePorts } from '../harness/processes/ports.js';
import { RedisServer } from '../harness/processes/redis-server.js';
import { sendCommand } from '../harness/processes/send-command.js';
import { generate } from './load/generate.js';
import type { Traffic } from './load/traffic.js';
import { median } from './throughput/median.js';

const NODES = 3;
const READY_MS = 120_000;
const STOP_MS = 60_000;
const KEYS_PER_CHUNK = 10_000;
const US_PER_SECOND = 1e6;
/** Duration of each client latency sample. */
const SLICE_SECONDS = 3;
const SLICES_BEFORE = 3;
/** The database to import into. The client load uses database 0. */
const DATABASE = 1;

interface Timing {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

const METHODS = ['import', 'follow'] as const;
type Method = (typeof METHODS)[number];

const { values } = parseArgs({
  options: {
    keys: { type: 'string', default: '200000' },
    'value-bytes': { type: 'string', default: '10' },
    rounds: { type: 'string', default: '1' },
    rate: { type: 'string', default: '1000' },
    replace: { type: 'boolean', default: false },
  },
});
const keyCount = Number(values.keys);
const value = 'v'.repeat(Number(values['value-bytes']));

const dir = await mkdtemp(join(tmpdir(), 'cartwheel-import-speed-'));
const ratios = new Map<string, number[]>();
try {
  for (let round = 0; round < Number(values.rounds); round++) await measureAll();
} finally {
  await rm(dir, { recursive: true, force: true });
}
console.log('medians:');
for (const [what, found] of ratios) console.log(`${what}: ${median(found).toFixed(1)} times`);

async function measureAll(): Promise<void> {
  const [port = 0] = await freePorts(1);
  const redis = RedisServer.launch(port, dir, ['--repl-diskless-sync-delay', '0']);
  try {
    await redis.ready(READY_MS);
    const piped = await pipeInto(redis);
    show('redis-cli --pipe', piped);
    for (const method of METHODS) {
      const took = await withCluster((nodes) => copy(method, redis, nodes));
      show(`cartwheel ${method}`, took);
      recordRatio(`${method}, time`, took.seconds / piped.seconds);
      recordRatio(`${method}, processor`, took.cpuSeconds / piped.cpuSeconds);
      const { beforeMs, duringMs } = await withCluster((nodes) => clientLatency(method, redis, nodes));
      console.log(`clients meanwhile: p99 ${duringMs.toFixed(1)} ms, before ${beforeMs.toFixed(1)} ms`);
      recordRatio(`${method}, p99 of clients`, duringMs / beforeMs);
    }
  } finally {
    redis.kill();
  }
}

function recordRatio(what: string, ratio: number): void {
  ratios.set(what, [...(ratios.get(what) ?? []), ratio]);
}

/** Times loading the keys into Redis, then saves them to dump.rdb. */
async function pipeInto({ port, pid }: RedisServer): Promise<Timing> {
  const requests = join(dir, 'requests');
  await pipeline(requestChunks(), createWriteStream(requests));
  const input = openSync(requests, 'r');
  const took = await timed([pid], 'redis-cli', ['-p', `${port}`, '--pipe'], input);
  closeSync(input);
  await sendCommand(port, 'SAVE');
  return took;
}

function* requestChunks(): Generator<string, void> {
  yield `SELECT ${DATABASE}\r\n`;
  for (let from = 0; from < keyCount; from += KEYS_PER_CHUNK) {
    let chunk = '';
    for (let index = from; index < Math.min(keyCount, from + KEYS_PER_CHUNK); index++) {
      const key = `key:${index}`;
      chunk += `*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$${value.length}\r\n${value}\r\n`;
    }
    yield chunk;
  }
}

/** Runs `use` with the nodes of a new cluster. */
async function withCluster<T>(use: (nodes: readonly NodeProcess[]) => Promise<T>): Promise<T> {
  const ports = await freePorts(2 * NODES);
  const pairs = ports.slice(0, NODES).map((port, index) => ({ port, peerPort: ports[NODES + index] ?? 0 }));
  const cluster = await mkdtemp(join(dir, 'cluster-'));
  const nodes = localNodes(cluster, pairs, []);
  const kill = (): void => {
    for (const node of nodes) node.signal('SIGKILL');
  };
  process.once('exit', kill);
  try {
    await startAll(nodes, READY_MS);
    return await use(nodes);
  } finally {
    await Promise.all(nodes.map((node) => node.stop(STOP_MS, () => undefined)));
    process.off('exit', kill);
    await rm(cluster, { recursive: true, force: true });
  }
}

function copy(method: Method, redis: RedisServer, nodes: readonly NodeProcess[]): Promise<Timing> {
  const what =
    method === 'import'
      ? [join(dir, 'dump.rdb'), ...(values.replace ? ['--replace'] : [])]
      : [`redis://127.0.0.1:${redis.port}`, '--merge'];
  const args = [...nodeFlags(), NODE_PROGRAM, method, ...what, '--port', `${nodes[0]?.port}`];
  const pids = [redis.pid, ...nodes.map(({ pid }) => pid)];
  return timed(pids, process.execPath, args);
}

/** Measures client p99 before and during a copy. With `follow` the cluster is read-only, so clients only read. */
async function clientLatency(method: Method, redis: RedisServer, nodes: readonly NodeProcess[]) {
  const traffic: Traffic = {
    addresses: nodes.map(({ port }) => ({ host: '127.0.0.1', port })),
    connections: 30,
    mix: { keys: 10_000, valueBytes: 100, getShare: method === 'import' ? 0.5 : 1 },
    rate: Number(values.rate),
    arrivals: 'poisson',
    warmUpSeconds: 0.5,
    seconds: SLICE_SECONDS,
    fill: false,
    logPath: undefined,
  };
  await generate({ ...traffic, fill: true, warmUpSeconds: SLICE_SECONDS });
  const before = emptyHistogram();
  for (let left = SLICES_BEFORE; left > 0; left--) before.add(decode((await generate(traffic)).latencies));
  let isCopied = false;
  const copied = copy(method, redis, nodes).finally(() => {
    isCopied = true;
  });
  const during = emptyHistogram();
  while (!isCopied) during.add(decode((await generate(traffic)).latencies));
  await copied;
  return { beforeMs: percentileMs(before, 99), duringMs: percentileMs(during, 99) };
}

/**
 * Runs a client and returns the elapsed time and CPU time, including the servers'. `follow` is stopped after its
 * initial sync.
 */
async function timed(
  servers: readonly (number | undefined)[],
  program: string,
  args: readonly string[],
  input: number | 'ignore' = 'ignore',
): Promise<Timing> {
  const pids = servers.flatMap((pid) => pid ?? []);
  const cpuUs = (): number => (cpuTimeUs(pids) ?? Number.NaN) + (exitedChildrenUs() ?? Number.NaN);
  const [startedMs, before] = [performance.now(), cpuUs()];
  const child = spawn(program, args, { stdio: [input, 'inherit', 'pipe'] });
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    if (text.startsWith('following')) child.kill('SIGINT');
    else process.stderr.write(text);
  });
  const code = await new Promise((resolve) => child.on('exit', resolve));
  if (code !== 0) throw new Error(`${program} has ended with ${code}`);
  return { seconds: (performance.now() - startedMs) / 1000, cpuSeconds: (cpuUs() - before) / US_PER_SECOND };
}

function show(what: string, { seconds, cpuSeconds }: Timing): void {
  const rate = Math.round(keyCount / seconds).toLocaleString('en-US');
  console.log(`${what}: ${seconds.toFixed(1)} s, ${rate} keys a second; processor ${cpuSeconds.toFixed(1)} s`);
}
