/** Memory and disks, and when they will be full. */
import type { HistoryReport, NodeHistory, Series } from '../../monitoring/cluster/report-fields.js';
import { bytesText } from '../../monitoring/status/amounts.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import { Chart } from './chart.js';
import { colourOf, nameOf } from './nodes.js';
import { Bar, Card, type Column, NodeName, spanText, Table } from './parts.js';

const HIGH = 0.85;
const SOON_S = 24 * 3600;

interface Use {
  readonly id: string;
  readonly series: Series;
  readonly usedBytes: number;
  readonly maxBytes: number;
  readonly fullInS: number | null;
  /** What happens when it is full, if that is no trouble. */
  readonly relief?: string;
}

export function Room({ report, nodes }: { report: HistoryReport; nodes: readonly NodeStatus[] }) {
  const columns: Column<Use>[] = [
    { title: 'node', cell: ({ id }) => <NodeName id={id} nodes={nodes} /> },
    { title: 'full', cell: fullText },
    { title: 'used', kind: 'number', cell: (use) => `${bytesText(use.usedBytes)} of ${bytesText(use.maxBytes)}` },
    { title: '', cell: (use) => <Bar part={partOf(use)} isHigh={use.relief === undefined && partOf(use) > HIGH} /> },
  ];
  const byName = report.nodes.toSorted((a, b) => nameOf(a.id, nodes).localeCompare(nameOf(b.id, nodes)));
  const card = (title: string, uses: readonly Use[]) => (
    <Card title={title}>
      <Chart
        timesMs={report.timesMs}
        marks={report.marks}
        lines={uses.map(({ id, series }) => ({ name: nameOf(id, nodes), colour: colourOf(id), values: series }))}
        text={bytesText}
      />
      <Table rows={uses.toSorted((a, b) => partOf(b) - partOf(a))} columns={columns} />
    </Card>
  );
  return (
    <div class="beside short">
      {card('Memory', byName.map(memoryOf))}
      {card('Disk', byName.map(diskOf))}
    </div>
  );
}

function memoryOf({ id, memoryBytes: series, memoryMaxBytes, memoryFullInS, evicts, isBounded }: NodeHistory): Use {
  const whenFull = isBounded ? { relief: evicts ? 'keys are evicted' : 'keys are read from disk' } : {};
  return { id, series, usedBytes: lastOf(series), maxBytes: memoryMaxBytes, fullInS: memoryFullInS, ...whenFull };
}

function diskOf({ id, diskUsedBytes: series, diskFreeBytes, diskFullInS }: NodeHistory): Use {
  const usedBytes = lastOf(series);
  return { id, series, usedBytes, maxBytes: usedBytes + diskFreeBytes, fullInS: diskFullInS };
}

function lastOf(series: Series): number {
  return series.findLast((value) => value !== null) ?? 0;
}

function partOf({ usedBytes, maxBytes }: Use): number {
  return maxBytes === 0 ? 0 : usedBytes / maxBytes;
}

function fullText({ fullInS, relief }: Use) {
  if (fullInS === null) return <span class="quiet">not in sight</span>;
  if (relief !== undefined) return `in ${spanText(fullInS)}, then ${relief}`;
  return <span class={fullInS < SOON_S ? 'tag poor' : undefined}>in {spanText(fullInS)}</span>;
}
