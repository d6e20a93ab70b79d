/**
 * Times `cartwheel import` and `cartwheel follow` on many small keys against `redis-cli --pipe` into redis-server, and
 * measures client latency during the copy.
 *
 * CPU time covers the client and all servers. On a busy machine it is more reliable than elapsed time.
 */

import { spawn } from 'node:child_process';
import { closeSync, createWriteStream, openSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { decimal, integer, toggle, type Values } from '../harness/flags.js';
import { decode, emptyHistogram, percentileMs } from '../harness/load/latencies.js';
import { requestOf } from '../harness/load/request-pipe.js';
import { cpuTimeUs, exitedChildrenUs } from '../harness/processes/cpu-time.js';
import { Cluster, scratchDir, startRedis, whenReady } from '../harness/processes/launcher.js';
import { NODE_PROGRAM, nodeFlags } from '../harness/processes/node-start.js';
import { onExit } from '../harness/processes/on-exit.js';
import type { RedisServer } from '../harness/processes/redis-server.js';
import { sendCommand } from '../harness/processes/send-command.js';
import { defineScript, progress } from '../harness/script.js';
import { textTable } from '../harness/text-table.js';
import { generate } from './load/generate.js';
import type { Traffic } from './load/traffic.js';
import { median } from './throughput/median.js';

const NODES = 3;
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

const FLAGS = {
  keys: integer('keys to copy').or(200_000),
  'value-bytes': integer('value size', 0).or(10),
  rounds: integer('repetitions; medians are shown').or(1),
  rate: decimal('client requests per second while their latency is measured', 1).or(1000),
  replace: toggle('pass --replace to cartwheel import'),
};
type Options = Values<typeof FLAGS>;
const HEADER = ['cartwheel', 'keys/s', 'seconds', '÷ Redis', 'CPU seconds', '÷ Redis', 'client p99 ms', '÷ before'];

export const script = defineScript(FLAGS, async (options) => {
  const rounds: number[][][] = [];
  while (rounds.length < options.rounds) rounds.push(await measureRound(options));
  const rows = METHODS.map((method, row) => [
    method,
    ...rounds[0][row].map((_, column) => median(rounds.map((round) => round[row][column])).toFixed(1)),
  ]);
  console.log(textTable(HEADER, rows));
});

/** Returns the figures of `HEADER` for each method. */
async function measureRound(options: Options): Promise<number[][]> {
  const dir = scratchDir();
  const redis = await startRedis(['--repl-diskless-sync-delay', '0'], dir);
  const piped = await pipeInto(redis, join(dir, 'requests'), options);
  const sources = {
    import: [join(dir, 'dump.rdb'), ...(options.replace ? ['--replace'] : [])],
    follow: [`redis://127.0.0.1:${redis.port}`, '--merge'],
  };
  const rows: number[][] = [];
  for (const method of METHODS) {
    progress(`cartwheel ${method}`);
    const args = [...nodeFlags(), NODE_PROGRAM, method, ...sources[method], '--port'];
    const copy = ({ pids, ports }: Cluster) => timed([redis.pid, ...pids], process.execPath, [...args, `${ports[0]}`]);
    const { seconds, cpuSeconds } = await withCluster(copy);
    const { beforeMs, duringMs } = await withCluster((cluster) => clientLatency(method, cluster, options.rate, copy));
    const times = [seconds, seconds / piped.seconds, cpuSeconds, cpuSeconds / piped.cpuSeconds];
    rows.push([options.keys / seconds, ...times, duringMs, duringMs / beforeMs]);
  }
  redis.kill();
  return rows;
}

/** Times loading the keys into Redis from the file `requests`, then saves them to dump.rdb. */
async function pipeInto({ port, pid }: RedisServer, requests: string, options: Options): Promise<Timing> {
  await pipeline(requestChunks(options.keys, 'v'.repeat(options['value-bytes'])), createWriteStream(requests));
  const input = openSync(requests, 'r');
  const took = await timed([pid], 'redis-cli', ['-p', `${port}`, '--pipe'], input);
  closeSync(input);
  await sendCommand(port, 'SAVE');
  return took;
}

function* requestChunks(keyCount: number, value: string): Generator<string, void> {
  yield `SELECT ${DATABASE}\r\n`;
  for (let from = 0; from < keyCount; from += KEYS_PER_CHUNK) {
    let chunk = '';
    for (let index = from; index < Math.min(keyCount, from + KEYS_PER_CHUNK); index++) {
      chunk += requestOf('SET', `key:${index}`, value);
    }
    yield chunk;
  }
}

async function withCluster<T>(use: (cluster: Cluster) => Promise<T>): Promise<T> {
  const cluster = await Cluster.start(NODES);
  for (const node of cluster.nodes) await whenReady(node);
  return use(cluster).finally(() => cluster.stop());
}

/** Measures client p99 before and during a copy. With `follow` the cluster is read-only, so clients only read. */
async function clientLatency(method: Method, cluster: Cluster, rate: number, copy: (into: Cluster) => Promise<Timing>) {
  const traffic: Traffic = {
    addresses: cluster.ports.map((port) => ({ host: '127.0.0.1', port })),
    connections: 30,
    mix: { keys: 10_000, valueBytes: 100, getShare: method === 'import' ? 0.5 : 1 },
    rate,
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
  const copied = copy(cluster).finally(() => {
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
  const child = spawn(program, args, { stdio: [input, 'ignore', 'pipe'] });
  onExit(() => child.kill('SIGKILL'));
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    if (/^following/m.test(text)) child.kill('SIGINT');
    else process.stderr.write(text);
  });
  const code = await new Promise((resolve) => child.on('exit', resolve));
  if (code !== 0) throw new Error(`${program} has ended with ${code}`);
  return { seconds: (performance.now() - startedMs) / 1000, cpuSeconds: (cpuUs() - before) / US_PER_SECOND };
}
