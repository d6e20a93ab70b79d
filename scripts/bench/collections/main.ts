/** `npm run bench -- collections`: the CPU time and the traffic of a request on a small collection. Needs Linux. */

import { integer, someOf, text, type Values } from '../../harness/flags.js';
import { defineScript } from '../../harness/script.js';
import { textTable } from '../../harness/text-table.js';
import { baseline, workingTree } from '../apps/targets.js';
import { median } from '../throughput/median.js';
import { LOADS } from './loads.js';
import { measureRounds, prepareSeries, type Series } from './series.js';

const NAMES = Object.keys(LOADS);
const NODE_ARGS = ['--maxmemory', '100mb'];
const FLAGS = {
  only: someOf('loads', NAMES),
  nodes: integer('the size of the cluster', 1, 99).or(1),
  rounds: integer('rounds after the warm-up, alternating between loads and builds; medians are shown', 1, 99).or(5),
  compare: text('REV', 'also run this git revision, or the built checkout in this directory'),
};

async function prepare({ compare, only: loads, nodes }: Values<typeof FLAGS>): Promise<Series[]> {
  const targets = [workingTree(NODE_ARGS)];
  if (compare !== undefined) targets.unshift(await baseline(compare, NODE_ARGS));
  const all: Series[] = [];
  for (const target of targets)
    all.push(
      ...(await prepareSeries(
        target,
        nodes,
        loads.map((name) => [name, LOADS[name]]),
      )),
    );
  return loads.flatMap((load) => all.filter((series) => series.load === load));
}

function report(all: readonly Series[]): void {
  const rows = all.map(({ load, build, cpuUs, bytes }) => {
    const [first] = all.filter((series) => series.load === load);
    const ratio = median(cpuUs.map((us, round) => us / first.cpuUs[round]));
    return [load, build, median(cpuUs).toFixed(0), ratio.toFixed(2), median(bytes).toFixed(0)];
  });
  console.log(textTable(['per request', 'build', 'CPU µs of all nodes', '÷ first build', 'loopback bytes'], rows));
}

export const script = defineScript(FLAGS, async (options) => {
  const all = await prepare(options);
  await measureRounds(all, options.rounds);
  report(all);
});
