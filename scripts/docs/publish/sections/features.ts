/** The sections on sketches and search. */
import type { SearchResults } from '../../../bench/search/main.js';
import type { AdditionCost } from '../../../bench/sketches.js';
import { distinct, figure, nodesText, one, ratio, table } from '../markdown.js';
import { MANUAL, type Section } from '../section.js';

const MB = 1_000_000;

const sketches: Section<readonly AdditionCost[]> = {
  name: 'sketches',
  minutes: 3,
  program: 'bench',
  args: 'sketches',
  quickArgs: '--quick',
  pages: {
    [MANUAL]: (costs) =>
      table(
        ['request', 'CPU µs'],
        costs.map(({ load, cpuUs }) => [load.replace(/^[A-Z.]+/, '`$&`'), cpuUs]),
      ),
  },
};

function searchTable({ queries: runs, writes }: SearchResults): string {
  const writeRows = distinct(writes.map(({ pipeline }) => pipeline)).map((pipeline) => [
    `\`HSET\` factor${pipeline > 1 ? ', pipelined' : ''}`,
    ...runs
      .map(({ nodes }) => one(writes, (each) => each.nodes === nodes && each.pipeline === pipeline))
      .map(({ indexedUs, plainUs }) => ratio(indexedUs, plainUs)),
  ]);
  return table(
    ['measurement', ...runs.map(({ nodes }) => nodesText(nodes))],
    [
      ...Object.keys(runs[0].queries).map((name) => [
        name,
        ...runs.map((run) => figure(run.queries[name].medianMs, 2)),
      ]),
      ['scan', ...runs.map(({ scanMs }) => figure(scanMs, 2))],
      ['indexed per second', ...runs.map(({ documents, indexingMs }) => figure((1000 * documents) / indexingMs, 2))],
      ['index MB, all nodes', ...runs.map(({ indexBytes }) => indexBytes / MB)],
      ...writeRows,
    ],
  );
}

const search: Section<SearchResults> = {
  name: 'search',
  minutes: 7,
  program: 'bench',
  args: 'search --documents 100000',
  quickArgs: '--documents 300 --nodes 1 --queries 5 --rounds 1',
  pages: { [MANUAL]: searchTable },
};

export const FEATURE_SECTIONS: readonly Section[] = [sketches, search];
