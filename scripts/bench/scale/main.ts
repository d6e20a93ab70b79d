/** `npm run bench -- scale`: whether a cluster serves more requests when it gets more machines. Needs Linux. */

import { decimal, integer, someOf, text, toggle, UsageError, type Values } from '../../harness/flags.js';
import { defineScript, JSON_FLAG, progress, saveJson } from '../../harness/script.js';
import type { Servers } from '../apps/application-run.js';
import { baseline, workingTree } from '../apps/targets.js';
import { rotated } from '../throughput/rounds.js';
import { LEGEND, REPLICATED_SIZE_MIN, type Series, scaleTable } from './report.js';
import { CLIENTS, type Client, LOAD_NAMES } from './requests.js';
import { fill, measure, type Workload, warmUp } from './runs.js';
import { startValkeyCluster } from './valkey-cluster.js';

const FLAGS = {
  sizes: integer('numbers of nodes', 1, 99).list().or([1, 3, 9]),
  loads: someOf('commands; the script increments one key and sets its TTL', LOAD_NAMES),
  clients: someOf('plain: any key to any node; aware: each key to its master in CLUSTER SLOTS', CLIENTS),
  connections: integer('connections per node', 1, 1000).or(50),
  depth: integer('requests in flight per connection', 1, 1000).or(1),
  rounds: integer('runs per load, alternating between the clusters; medians are shown', 1, 100).or(3),
  seconds: decimal('duration of each run', 0.1, 60).or(2),
  'warm-up': decimal('seconds of unmeasured load on each Cartwheel cluster, per node', 0, 60).or(6),
  valkey: toggle(`also measure Valkey Cluster with aware clients, for sizes of ${REPLICATED_SIZE_MIN} or more`),
  compare: text('REV', 'also measure this git revision, or the built checkout in this directory'),
  json: JSON_FLAG,
};
type Options = Values<typeof FLAGS>;

interface System {
  readonly name: string;
  readonly sizes: readonly number[];
  readonly clients: readonly Client[];
  /** Each node compiles its own code, so a larger cluster needs a longer warm-up. */
  readonly warmUpSecondsPerNode: number;
  readonly start: (size: number) => Promise<Servers>;
}

interface RunningSeries extends Series {
  readonly cpuUs: number[];
  readonly run: () => Promise<number>;
}

function valkeyOf(sizes: readonly number[]): System {
  const shardCounts = sizes.filter((size) => size >= REPLICATED_SIZE_MIN);
  if (shardCounts.length === 0) throw new UsageError(`--valkey needs a size of ${REPLICATED_SIZE_MIN} or more`);
  return {
    name: 'Valkey Cluster',
    sizes: shardCounts,
    clients: ['aware'],
    warmUpSecondsPerNode: 0,
    start: startValkeyCluster,
  };
}

/** Starts and warms up one cluster, and returns a series for each of its workloads. */
async function prepare(system: System, size: number, options: Options): Promise<RunningSeries[]> {
  progress(`starting and warming up ${system.name}, size ${size}`);
  const servers = await system.start(size);
  const workloads = options.loads.flatMap((load) => system.clients.map((client): Workload => ({ load, client })));
  await fill(servers);
  await warmUp(servers, workloads, options, system.warmUpSecondsPerNode * size);
  return workloads.map((workload) => ({
    system: system.name,
    workload: `${workload.load}, ${workload.client}`,
    size,
    cpuUs: [],
    run: () => measure(servers, workload, options, options.seconds),
  }));
}

/** Round 0 ends the warm-up, and is not recorded. */
async function runRounds(all: readonly RunningSeries[], rounds: number): Promise<void> {
  const workloads = new Set(all.map(({ workload }) => workload));
  for (let round = 0; round <= rounds; round++) {
    for (const workload of workloads) {
      progress(`${workload}, ${round === 0 ? 'warming up' : `round ${round} of ${rounds}`}`);
      const alike = all.filter((series) => series.workload === workload);
      for (const series of rotated(alike, round)) {
        const cpuUs = await series.run();
        if (round > 0) series.cpuUs.push(cpuUs);
      }
    }
  }
}

async function run(options: Options): Promise<void> {
  const sizes = [...new Set(options.sizes)];
  const references = options.valkey ? [valkeyOf(sizes)] : [];
  const revision = options.compare === undefined ? undefined : await baseline(options.compare);
  const builds = [workingTree([]), ...(revision ? [revision] : [])].map(
    (target): System => ({ ...target, sizes, clients: options.clients, warmUpSecondsPerNode: options['warm-up'] }),
  );
  const systems = [...builds, ...references];
  const all: RunningSeries[] = [];
  for (const system of systems) for (const size of system.sizes) all.push(...(await prepare(system, size, options)));
  await runRounds(all, options.rounds);
  const tables = systems.map(({ name }, at) => scaleTable(all, name, at === 0 ? revision?.name : undefined));
  console.log(`\n${[...tables, LEGEND].join('\n\n')}`);
  saveJson(options.json, all);
}

export const script = defineScript(FLAGS, run);
