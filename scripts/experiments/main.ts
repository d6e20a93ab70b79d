/**
 * `npm run experiments -- NAME…`: reproduces measurements from the Dynamo and Sinfonia papers on local nodes. Prints
 * each experiment's tables and saves them, with a chart, in the output directory.
 */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { renderSvg } from '../harness/chart.js';
import { defineScript, progress, saveJson } from '../harness/script.js';
import { figure5 } from './figure5.js';
import { frozen } from './frozen.js';
import { type ExperimentName, FLAGS, namesOf, type Plan } from './plan.js';
import { quorums } from './quorums.js';
import type { Result } from './result.js';
import { sinfonia } from './sinfonia.js';
import { table2 } from './table2.js';
import { versions } from './versions.js';

const RUN: Readonly<Record<ExperimentName, (plan: Plan) => Promise<Result>>> = {
  figure5,
  table2,
  versions,
  quorums,
  frozen,
  sinfonia,
};

async function run(plan: Plan): Promise<void> {
  const names = namesOf(plan);
  mkdirSync(plan.out, { recursive: true });
  const results: Partial<Record<ExperimentName, Result>> = {};
  for (const name of names) {
    progress(name);
    results[name] = await RUN[name](plan);
    const { report, chart, violations } = results[name];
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
  saveJson(plan.json, results);
}

await defineScript(FLAGS, run)('Usage: npm run experiments -- X … [OPTIONS]', process.argv.slice(2));
