/**
 * `npm run experiments -- NAME…`: reproduces measurements from the Dynamo and Sinfonia papers on local nodes. Prints
 * each experiment's tables and saves them, with a chart, in the output directory.
 */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { renderSvg } from '../harness/chart.js';
import { orUsage } from '../harness/processes/command-line.js';
import { onExit } from '../harness/processes/on-exit.js';
import { removeDir } from '../harness/processes/remove-dir.js';
import type { Testbed } from './cluster.js';
import { figure5 } from './figure5.js';
import { frozen } from './frozen.js';
import { type ExperimentName, type Plan, readPlan, USAGE } from './plan.js';
import { quorums } from './quorums.js';
import type { Result } from './result.js';
import { sinfonia } from './sinfonia.js';
import { table2 } from './table2.js';
import { versions } from './versions.js';

const RUN: Readonly<Record<ExperimentName, (testbed: Testbed, plan: Plan) => Promise<Result>>> = {
  figure5,
  table2,
  versions,
  quorums,
  frozen,
  sinfonia,
};

async function run(plan: Plan): Promise<void> {
  const testbed: Testbed = { dir: mkdtempSync(join(tmpdir(), 'cartwheel-experiments-')), started: [] };
  onExit(() => {
    for (const node of testbed.started) node.signal('SIGKILL');
    removeDir(testbed.dir);
  });
  mkdirSync(plan.out, { recursive: true });
  for (const name of plan.names) {
    console.error(`… ${name}`);
    const { report, chart, violations } = await RUN[name](testbed, plan);
    console.log(`${report}\n`);
    const file = join(plan.out, name);
    writeFileSync(`${file}.txt`, `${report}\n`);
    writeFileSync(`${file}.svg`, await renderSvg(chart));
    console.log(`Saved to ${resolve(file)}.txt and .svg\n`);
    for (const violation of violations) {
      console.error(violation);
      process.exitCode = 1;
    }
  }
  await Promise.all(testbed.started.map((node) => node.kill()));
}

const plan = orUsage(readPlan(process.argv.slice(2)), USAGE);
if (plan !== undefined) await run(plan);
