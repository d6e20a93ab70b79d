/** The sections that run libraries. */

import { type Phase, problemsOf } from '../../../bench/apps/application-run.js';
import type { Result, Series } from '../../../bench/apps/report.js';
import { median } from '../../../bench/throughput/median.js';
import { ScriptError } from '../../../harness/script.js';
import { distinct, figure, nodesText, one, ratio, table } from '../markdown.js';
import { MANUAL, type Section } from '../section.js';

interface Results {
  readonly results: readonly Result[];
}

const QUICK_ARGS = '--nodes 3 --backlog 200 --rounds 1';

/** Returns the median over the rounds. The benchmark tolerates a baseline's problems, but a published ratio cannot. */
function backlogMedian({ target, outcomes }: Series, of: (backlog: Phase) => number): number {
  const [problem] = outcomes.flatMap(problemsOf);
  if (problem !== undefined) throw new ScriptError(`${target}: ${problem}`);
  return median(outcomes.map(({ phases }) => of(one(phases, ({ name }) => name === 'backlog'))));
}

function rateOf(series: Series): number {
  return backlogMedian(series, ({ operations, seconds }) => operations / seconds);
}

function cpuUsOf(series: Series): number {
  return backlogMedian(series, ({ operations, cpuUs = Number.NaN }) => cpuUs / operations);
}

/** Divides the working tree's figures by those of the one baseline. */
function againstBaseline({ results }: Results): string {
  const rows = results.map(({ application, series: [, baseline, own] }) => [
    `\`${application}\``,
    ...[rateOf, cpuUsOf].map((figureOf) => ratio(figureOf(own), figureOf(baseline))),
  ]);
  return table(['application', 'rate', 'CPU time'], rows);
}

function againstRedis({ results }: Results): string {
  const sizes = distinct(results.map(({ nodeCount }) => nodeCount)).map(nodesText);
  const rows = distinct(results.map(({ application }) => application)).map((name) => {
    const pairs = results.filter(({ application }) => application === name).map(({ series }) => series);
    const [[firstRedis, firstOwn]] = pairs;
    return [
      `\`${name}\``,
      ...pairs.map(([redis, own]) => `${figure(rateOf(own))} (${ratio(rateOf(own), rateOf(redis))})`),
      ratio(cpuUsOf(firstOwn), cpuUsOf(firstRedis)),
    ];
  });
  return table(['application', ...sizes, `CPU ÷ Redis, ${sizes[0]}`], rows);
}

const applications: Section<Results> = {
  name: 'applications',
  minutes: 8,
  program: 'bench',
  args: 'apps --backlog 10000',
  quickArgs: QUICK_ARGS,
  pages: { [MANUAL]: againstRedis },
};

const commandOrder: Section<Results> = {
  name: 'command-order',
  minutes: 2,
  program: 'bench',
  args: 'apps --only shared --nodes 3 --rounds 3 --option command-order=full --compare .',
  quickArgs: QUICK_ARGS,
  pages: { [MANUAL]: againstBaseline },
};

const prefixClaims: Section<Results> = {
  name: 'prefix-claims',
  minutes: 5,
  program: 'bench',
  args: 'apps --only shared,sessions,bottleneck,groupmq --nodes 3 --rounds 3 --backlog 10000 --without-claims',
  quickArgs: QUICK_ARGS,
  pages: { [MANUAL]: againstBaseline },
};

export const APPLICATION_SECTIONS: readonly Section[] = [applications, commandOrder, prefixClaims];
