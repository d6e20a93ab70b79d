/**
 * `npm run load`: an open-loop load generator. Requests are scheduled at a fixed rate regardless of replies, and
 * latency is measured from the scheduled time. Prints percentiles and writes HdrHistogram logs and a plot. With
 * --compare, starts a cluster and measures it with and without failures, and other systems at the same rate.
 */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { renderSvg } from '../../harness/chart.js';
import { defineScript, progress, saveJson } from '../../harness/script.js';
import { compare } from './comparison.js';
import { generate } from './generate.js';
import { type Outcome, outcomeTable, percentilePlot } from './outcomes.js';
import { FLAGS, type Options, optionsOf } from './plan.js';

export interface LoadResults {
  readonly title: string;
  /** Requests per second, if `--rate` sets them. */
  readonly rate: number | undefined;
  readonly outcomes: readonly Outcome[];
}

/** Measures the targets of the command line one after the other. */
async function measureTargets({ targets, traffic, dir }: Options): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const { name, addresses } of targets) {
    progress(`${name}: ${traffic.seconds} s`);
    outcomes.push({ name, tally: await generate({ ...traffic, addresses, logPath: resolve(dir, `${name}.hlog`) }) });
  }
  return outcomes;
}

async function run(options: Options): Promise<void> {
  mkdirSync(options.dir, { recursive: true });
  const outcomes = options.isComparison ? await compare(options) : await measureTargets(options);
  const { mix, connections, arrivals, rate } = options.traffic;
  const title = `${connections} connections, ${mix.keys} keys, values of ${mix.valueBytes} bytes, ${arrivals} arrivals`;
  writeFileSync(join(options.dir, 'percentiles.svg'), await renderSvg(percentilePlot(title, outcomes)));
  console.log(
    `\n${outcomeTable(outcomes)}\n\nlost: without an answer, as the connection broke; the write may have taken place\n${resolve(options.dir)}: percentiles.svg, and an HdrHistogram log each`,
  );
  saveJson(options.json, { title, rate, outcomes } satisfies LoadResults);
}

export const script = defineScript(FLAGS, (values) => run(optionsOf(values)));
