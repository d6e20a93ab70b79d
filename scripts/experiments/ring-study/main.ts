/**
 * Reproduces figure 8 of the Dynamo paper: load balance versus per-node metadata size for three partitioning
 * strategies.
 */

import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { partitionCountError, SLOT_COUNT } from '../../../cluster/ring/slots.js';
import { renderSvg } from '../../harness/chart.js';
import { integer, text, toggle, UsageError, type Values } from '../../harness/flags.js';
import { defineScript, JSON_FLAG, saveJson } from '../../harness/script.js';
import { chartOf } from './chart.js';
import { NODES, PARTITIONS_OF_STRATEGY_2, PRIMARIES } from './paper.js';
import { measureScale, NODE_COUNTS, scaleTable } from './scale.js';
import { partitionTable, study, studyTable } from './study.js';

const FLAGS = {
  seed: integer('the same seed gives the same results', 0, 2 ** 32 - 1).or(1),
  trials: integer('random rings that are averaged for each result', 1, 10_000).or(50),
  svg: text('FILE', 'where to save the chart').or('ring-study.svg'),
  scale: toggle('measure the cost of membership with 10, 100 and 1,000 nodes instead'),
  partitions: integer('with --scale: partitions of the ring', 1, SLOT_COUNT).or(4096),
  repeat: integer('with --scale: repetitions of each timing; medians are shown', 1, 1000).or(3),
  json: JSON_FLAG,
};
type Plan = Values<typeof FLAGS>;

async function runStudy({ seed, trials, svg, json }: Plan): Promise<void> {
  const result = study(seed, trials);
  console.log(
    `Load balancing efficiency: mean load / load of the hottest of ${NODES} nodes, N = ${PRIMARIES} (seed ${seed})\n`,
  );
  console.log('  1  T random tokens a node, partitions are the ranges between tokens');
  console.log(
    `  2  T random tokens a node, ${PARTITIONS_OF_STRATEGY_2} equal partitions (the paper doesn't say how many)`,
  );
  console.log('  3  Q/S tokens a node, Q equal partitions: the claim of this project, the nodes joined one by one');
  console.log(`  1 and 2 are means of ${trials} rings. Q is the greatest power of two with no more metadata.`);
  console.log("  paper: figure 8 of the Dynamo paper, read off the figure's curves (±0.01), not printed in its text;");
  console.log("  the size of its first points (T = 2) can't be read and is inferred.\n");
  console.log(`${studyTable(result)}\n`);
  console.log(`Strategy 3 with each number of partitions:\n\n${partitionTable(result)}\n`);
  saveJson(json, result);
  await writeFile(svg, await renderSvg(chartOf(result)));
  console.log(`Chart saved to ${resolve(svg)}`);
}

function runScale({ partitions, repeat, json }: Plan): void {
  console.log(`Membership with ${partitions} partitions; times are CPU times, medians of ${repeat}\n`);
  console.log(
    '  history, holdings  what each node keeps and stores: an event for each node; for each node a bit for each partition',
  );
  console.log('  gossip             what each node sends while nothing changes, frames included; it hears as much');
  console.log(
    '  fold               from the whole history to the ring; three nodes founded it, the others joined one by one',
  );
  console.log('  one more event     the same, when all but the last event are folded already\n');
  const rows = NODE_COUNTS.map((nodes) => measureScale(nodes, partitions, repeat));
  console.log(scaleTable(rows));
  saveJson(json, rows);
}

await defineScript(FLAGS, async (plan) => {
  const error = partitionCountError(plan.partitions);
  if (error !== undefined) throw new UsageError(`--partitions ${error}`);
  return plan.scale ? runScale(plan) : runStudy(plan);
})('Usage: npm run ring-study -- [OPTIONS]', process.argv.slice(2));
