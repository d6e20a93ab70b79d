/** The tables and the verdict of the application benchmark. */
import type { Usage } from '../../harness/processes/process-usage.js';
import { textTable } from '../../harness/text-table.js';
import { median } from '../throughput/median.js';
import { type Outcome, type Phase, problemsOf } from './application-run.js';

export const LEGEND = `Cells: operations per second (CPU µs per operation, of all servers together); idle: percent of one core.
Ratios: the working tree's rate (and CPU) divided by the other's. CPU time has a resolution of 10 ms per process.
Work: per operation, the servers' write calls on sockets and files / the bytes in them / CPU µs in the kernel.
Total CPU: the ratio of the sums over the phases that both completed, as the median of the rounds.
Client CPU: µs per operation in the application's Node.js process, over all phases with operations.`;

/** The rounds of one application on one target. */
export interface Series {
  readonly target: string;
  readonly isBaseline: boolean;
  readonly outcomes: readonly Outcome[];
}

export interface Result {
  readonly application: string;
  readonly nodeCount: number;
  /** Redis is the first, and the working tree the last. */
  readonly series: readonly Series[];
}

interface Cell {
  readonly text: string;
  readonly rate?: number;
  readonly cpuUs?: number;
}

/** Renders the results of one cluster size, followed by their problems. */
export function resultTable(results: readonly Result[]): string {
  const [{ nodeCount, series }] = results;
  const targets = series.map(({ target }) => target);
  const header = [`nodes: ${nodeCount}`, 'operations', ...targets, ...targets.slice(0, -1).map((name) => `÷ ${name}`)];
  const totals = results.map(({ application, series: all }) => [
    application,
    ...all.slice(0, -1).map((other) => totalCpuText(all[all.length - 1], other)),
  ]);
  const totalsTable = textTable(['total CPU', ...header.slice(2 + targets.length)], totals);
  const clients = results.map(({ application, series: all }) => [application, ...all.map(clientCpuText)]);
  const tables = [
    textTable(header, results.flatMap(rowsOf)),
    textTable(['work', ...targets], results.flatMap(workRowsOf)),
    textTable(['client CPU', ...targets], clients),
    totalsTable,
  ];
  return [tables.join('\n\n'), ...results.flatMap(problemLines)].join('\n');
}

/** Whether Redis and the working tree gave the expected results in every round. */
export function hasPassed(results: readonly Result[]): boolean {
  return results
    .flatMap(({ series }) => series)
    .every(({ isBaseline, outcomes }) => isBaseline || outcomes.flatMap(problemsOf).length === 0);
}

function problemLines({ application, series }: Result): string[] {
  return series.flatMap(({ target, outcomes }) =>
    Array.from(new Set(outcomes.flatMap(problemsOf)), (problem) => `${application} on ${target}: ${problem}`),
  );
}

function rowsOf({ application, series }: Result): string[][] {
  const phases = series.flatMap(({ outcomes }) => outcomes).flatMap((outcome) => outcome.phases);
  const operationsByName = new Map(phases.map(({ name, operations }) => [name, operations]));
  return Array.from(operationsByName, ([name, operations], index) => {
    const cells = series.map(({ outcomes }) => cellOf(outcomes, index));
    const ratios = cells.slice(0, -1).map((other) => ratioText(cells[cells.length - 1], other));
    return [
      `${application}: ${name}`,
      operations === 0 ? '' : format(operations),
      ...cells.map(({ text }) => text),
      ...ratios,
    ];
  });
}

function workRowsOf({ application, series }: Result): string[][] {
  const phases = series.map(({ outcomes }) => outcomes.flatMap((outcome) => outcome.phases));
  const names = new Set(phases.flat().flatMap(({ name, operations }) => (operations > 0 ? name : [])));
  return Array.from(names, (name) => [
    `${application}: ${name}`,
    ...phases.map((all) => workText(all.filter((phase) => phase.name === name))),
  ]);
}

function workText(rounds: readonly Phase[]): string {
  const perOperation = (field: keyof Usage): number[] =>
    rounds.flatMap(({ usage, operations }) => (usage === undefined ? [] : usage[field] / operations));
  const counts = (['writeCalls', 'writtenBytes', 'kernelUs'] as const).map(perOperation);
  return counts[0].length === 0 ? '-' : counts.map((values) => format(median(values))).join(' / ');
}

/** The medians of the rounds in which the phase at `index` ended, marked if it had a problem in any round. */
function cellOf(outcomes: readonly Outcome[], index: number): Cell {
  const ended = outcomes.flatMap(({ phases }) => phases[index] ?? []);
  const failure = outcomes.find(({ phases }) => phases.length === index)?.failure?.kind.toUpperCase();
  if (ended.length === 0) return { text: failure ?? 'not run' };
  const mark = failure ?? (ended.some(({ mismatch }) => mismatch !== undefined) ? 'WRONG' : '');
  if (ended[0].operations === 0) {
    const cores = median(ended.map(({ cpuUs = Number.NaN, seconds }) => cpuUs / 1e6 / seconds));
    return { text: `${mark} ${format(100 * cores)} %`.trim() };
  }
  const rate = median(ended.map(({ operations, seconds }) => operations / seconds));
  const cpuUs = median(ended.map(({ cpuUs = Number.NaN, operations }) => cpuUs / operations));
  return { text: `${mark} ${format(rate)} (${format(cpuUs)})`.trim(), rate, cpuUs };
}

function totalCpuText(own: Series, other: Series): string {
  const rounds = own.outcomes.map(({ phases }, round) => [phases, other.outcomes[round]?.phases ?? []]);
  const counts = rounds.map(([ours, theirs]) => Math.min(ours.length, theirs.length));
  const ratios = rounds
    .map((pair, round) => {
      const [ownUs, otherUs] = pair.map((phases) =>
        phases.slice(0, counts[round]).reduce((sum, { cpuUs = Number.NaN }) => sum + cpuUs, 0),
      );
      return ownUs / otherUs;
    })
    .filter(Number.isFinite);
  if (ratios.length === 0) return '-';
  const [fewest, all] = [Math.min(...counts), Math.max(...rounds.flat().map(({ length }) => length))];
  return `${median(ratios).toFixed(2)}${fewest < all ? ` (${fewest} of ${all} phases)` : ''}`;
}

function clientCpuText({ outcomes }: Series): string {
  const rounds = outcomes.map(({ phases }) => {
    const loads = phases.filter(({ operations }) => operations > 0);
    const sumOf = (field: 'clientCpuUs' | 'operations'): number => loads.reduce((sum, load) => sum + load[field], 0);
    return sumOf('clientCpuUs') / sumOf('operations');
  });
  const measured = rounds.filter(Number.isFinite);
  return measured.length === 0 ? '-' : format(median(measured));
}

function ratioText(own: Cell, other: Cell): string {
  if (own.rate === undefined || other.rate === undefined) return '';
  return `${format(own.rate / other.rate)} (${format(own.cpuUs && other.cpuUs ? own.cpuUs / other.cpuUs : Number.NaN)})`;
}

function format(value: number): string {
  if (!Number.isFinite(value)) return '-';
  return value.toLocaleString('en-US', value < 10 ? { maximumSignificantDigits: 2 } : { maximumFractionDigits: 0 });
}
