/** The tables of the search benchmark, and its verdicts. */
import { textTable } from '../../harness/text-table.js';
import type { SearchRun } from './queries.js';
import type { WriteRun } from './writes.js';

const MB = 1_000_000;
/** A cost that is proportional to the data exceeds that proportion in every other run. */
const NOISE = 1.2;
const WRITE_RATIO_MAX = 2;

export interface Report {
  readonly text: string;
  readonly problems: readonly string[];
}

export function searchReport(runs: readonly SearchRun[]): Report {
  const names = Object.keys(runs[0].queries);
  const sizeOf = ({ nodes, documents }: SearchRun): string[] => [`${nodes}`, `${documents}`];
  const building = runs.map((run) => [
    ...sizeOf(run),
    ((1000 * run.documents) / run.indexingMs).toFixed(0),
    (run.indexBytes / MB).toFixed(1),
    run.scanMs.toFixed(0),
  ]);
  const asking = runs.map((run) => [
    ...sizeOf(run),
    ...Object.values(run.queries).map(({ medianMs, slowestMs, cpuMs }) =>
      [medianMs, slowestMs, cpuMs].map((ms) => ms.toFixed(1)).join(' / '),
    ),
  ]);
  const growths = runs.flatMap((large, at) =>
    runs[at - 1]?.nodes === large.nodes ? growthOf(runs[at - 1], large) : [],
  );
  const tables = [
    textTable(['nodes', 'documents', 'indexed per second', 'index MB of all nodes', 'full scan, ms'], building),
    `ms per query: median / slowest / CPU time of all nodes\n${textTable(['nodes', 'documents', ...names], asking)}`,
    ...growths.map(({ text }) => text),
  ];
  return { text: tables.join('\n\n'), problems: growths.flatMap(({ problems }) => problems) };
}

function growthOf(small: SearchRun, large: SearchRun): Report {
  const costsOf = ({ indexingMs, indexBytes, queries }: SearchRun): [string, number][] => [
    ['indexing', indexingMs],
    ['memory', indexBytes],
    ...Object.entries(queries).map(([name, { medianMs }]): [string, number] => [name, medianMs]),
  ];
  const before = costsOf(small);
  const factors = costsOf(large).map(([name, cost], at) => ({ name, factor: cost / before[at][1] }));
  const data = large.documents / small.documents;
  const heading = `${data} times the documents on ${large.nodes} node(s)`;
  const describe = ({ name, factor }: (typeof factors)[number]): string => `${name} ×${factor.toFixed(1)}`;
  return {
    text: `${heading}: ${factors.map(describe).join('; ')}`,
    problems: factors.filter(({ factor }) => factor > data * NOISE).map((each) => `${heading}: ${describe(each)}`),
  };
}

export function writeReport(runs: readonly WriteRun[]): Report {
  const ratioOf = ({ indexedUs, plainUs }: WriteRun): number => indexedUs / plainUs;
  const rows = runs.map((run) => [
    `${run.nodes}`,
    `${run.pipeline}`,
    run.plainUs.toFixed(1),
    run.indexedUs.toFixed(1),
    ratioOf(run).toFixed(2),
  ]);
  return {
    text: textTable(['nodes', 'pipeline', 'CPU µs per HSET', 'with an index', 'ratio'], rows),
    problems: runs
      .filter((run) => ratioOf(run) > WRITE_RATIO_MAX)
      .map(({ nodes }) => `On ${nodes} node(s), an index more than doubles the CPU time of HSET.`),
  };
}
