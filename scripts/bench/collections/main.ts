/** `npm run bench -- collections`: the CPU time and the traffic of a request on a small collection. Needs Linux. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Redis } from 'ioredis';
import { HELP, orUsage } from '../../harness/processes/command-line.js';
import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import { NODE_PROGRAM } from '../../harness/processes/node-start.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { pause } from '../../harness/processes/wait.js';
import { CONCURRENCY, range } from '../apps/programs/life.js';
import { baselineBuild, ClusterTarget } from '../apps/targets.js';
import { median } from '../throughput/median.js';
import { LOADS } from './loads.js';

const NAMES = Object.keys(LOADS);
const WARM_UP_ROUNDS = 3;
/** Work that follows the replies counts too. */
const SETTLE_MS = 150;
const NODE_ARGS = ['--maxmemory', '100mb'];
const USAGE = `Usage: npm run bench -- collections [--only NAMES] [--nodes N] [--rounds N] [--compare REV]
  --only NAMES   loads to run (${NAMES.join()})
  --nodes N      the size of the cluster (1)
  --rounds N     rounds after the warm-up, alternating between loads and builds; medians are shown (5)
  --compare REV  also run this git revision, or the built checkout in this directory`;

interface Options {
  readonly loads: readonly string[];
  readonly nodes: number;
  readonly rounds: number;
  readonly baseline: string | undefined;
}

/** One load on one build, with the cost of a request in each round. */
interface Series {
  readonly load: string;
  readonly build: string;
  readonly pids: readonly number[];
  readonly run: (requests: number) => Promise<void>;
  readonly cpuUs: number[];
  readonly bytes: number[];
}

function parseOptions(args: string[]): Options | string {
  if (args.includes(HELP)) return HELP;
  try {
    const text = { type: 'string' } as const;
    const { values } = parseArgs({ args, options: { only: text, nodes: text, rounds: text, compare: text } });
    const { only = NAMES.join(), nodes = '1', rounds = '5', compare } = values;
    const loads = only.split(',');
    if (!loads.every((name) => NAMES.includes(name))) return `--only: expected some of ${NAMES.join()}`;
    if (![nodes, rounds].every((count) => /^[1-9]\d?$/.test(count))) return '--nodes and --rounds: expected 1 to 99';
    return { loads, nodes: Number(nodes), rounds: Number(rounds), baseline: compare };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

async function prepare({ baseline, loads, nodes }: Options): Promise<Series[]> {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-bench-'));
  let targets: ClusterTarget[] = [];
  onExit(() => {
    for (const target of targets) target.kill();
    removeDir(dir);
  });
  const builds = [{ name: 'working tree', program: NODE_PROGRAM, isBaseline: false }];
  if (baseline !== undefined) builds.unshift(await baselineBuild(baseline, join(dir, 'revision')));
  targets = builds.map((build) => new ClusterTarget(dir, { ...build, nodeArgs: NODE_ARGS }, nodes));
  const all: Series[] = [];
  for (const target of targets) {
    const { pids, ports } = await target.start();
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
  for (const { load, build, cpuUs, bytes } of all) {
    const [first] = all.filter((series) => series.load === load);
    const ratio = median(cpuUs.map((us, round) => us / first.cpuUs[round]));
    const cells = [`${median(cpuUs).toFixed(0)} µs`, ratio.toFixed(2), `${median(bytes).toFixed(0)} bytes`];
    console.log(load.padEnd(9), build.padEnd(13), ...cells.map((cell) => cell.padStart(12)));
  }
  console.log("Per request: CPU time of all nodes, its ratio to the first build's, and all loopback traffic.");
}

const options = orUsage(parseOptions(process.argv.slice(2)), USAGE);
if (options !== undefined) {
  const all = await prepare(options);
  for (const _ of range(WARM_UP_ROUNDS)) for (const { load, run } of all) await run(LOADS[load].requestsPerRound);
  for (const _ of range(options.rounds)) for (const series of all) await measure(series);
  report(all);
  process.exit(0);
}
