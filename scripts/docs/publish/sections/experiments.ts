/** The sections of the experiments' README. */
import type { ExperimentName } from '../../../experiments/plan.js';
import type { Result } from '../../../experiments/result.js';
import { chartOf } from '../../../experiments/ring-study/chart.js';
import { FIGURE_8, NODES } from '../../../experiments/ring-study/paper.js';
import type { ScaleRow } from '../../../experiments/ring-study/scale.js';
import { partitionsWithin, type Study } from '../../../experiments/ring-study/study.js';
import { count, figure, one, table } from '../markdown.js';
import { EXPERIMENTS, type Section } from '../section.js';

function experiment(name: ExperimentName, minutes: number, digits = 3): Section<Readonly<Record<string, Result>>> {
  return {
    name,
    minutes,
    program: 'experiments',
    args: name,
    quickArgs: '--seconds 0.5 --rate 60',
    pages: {
      [EXPERIMENTS]: (results) => {
        const { header, rows } = results[name].figures;
        return table(
          header,
          rows.map(([title, ...values]) => [title, ...values.map((value) => figure(value, digits))]),
        );
      },
    },
    charts: { [name]: (results) => results[name].chart },
  };
}

function placementTable({ measured }: Study): string {
  const rows = FIGURE_8.map(({ tokensPerNode, efficiencies }) => {
    const [tokens, partitions] = [NODES * tokensPerNode, partitionsWithin(NODES * tokensPerNode)];
    const [first, second, third] = [tokens, tokens, partitions].map((entries, strategy) => {
      const { efficiency } = one(measured[strategy], ({ metadata }) => metadata === entries);
      return `${efficiency.toFixed(3)} (${efficiencies[strategy].toFixed(2)})`;
    });
    return [count(tokensPerNode), first, second, count(partitions), third];
  });
  return table(['tokens per node', 'strategy 1', 'strategy 2', 'partitions', 'strategy 3'], rows);
}

const placement: Section<Study> = {
  name: 'placement',
  minutes: 1,
  program: 'ring-study',
  args: '',
  quickArgs: '--trials 1',
  pages: { [EXPERIMENTS]: placementTable },
  charts: { 'ring-study': chartOf },
};

const membership: Section<readonly ScaleRow[]> = {
  name: 'membership',
  minutes: 1,
  program: 'ring-study',
  args: '--scale',
  quickArgs: '--partitions 1024 --repeat 1',
  pages: {
    [EXPERIMENTS]: (rows) =>
      table(
        ['nodes', 'log, bytes', 'bitmap, bytes', 'gossip, bytes per second', 'ring at startup, ms', 'one change, ms'],
        rows.map((row) => [
          ...[row.nodes, row.historyBytes, row.ownershipBytes, row.gossipBytesPerSecond].map(count),
          ...[row.foldMs, row.eventMs].map((ms) => figure(ms, 2)),
        ]),
      ),
  },
};

export const EXPERIMENT_SECTIONS: readonly Section[] = [
  experiment('table2', 1),
  experiment('quorums', 1),
  experiment('versions', 0.5, 4),
  experiment('figure5', 1),
  experiment('frozen', 1),
  experiment('sinfonia', 2),
  placement,
  membership,
];
