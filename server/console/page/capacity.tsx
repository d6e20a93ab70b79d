/** Memory and disk usage, with the estimated time until each is full. */
import type { HistoryReport, NodeHistory, Series } from '../../monitoring/cluster/report-fields.js';
import { bytesText } from '../../monitoring/status/format.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import { Chart } from './chart.js';
import { Bar, Card, type Column, NodeName, spanText, Table } from './components.js';
import { colourOf, nameOf } from './nodes.js';

const HIGH = 0.85;
const SOON_S = 24 * 3600;

interface Usage {
  readonly id: string;
  readonly series: Series;
  readonly usedBytes: number;
  readonly maxBytes: number;
  readonly fullInS: number | null;
  /** Describes what happens at the limit. Set only if reaching the limit is harmless. */
  readonly relief?: string;
}

export function Capacity({ report, nodes }: { report: HistoryReport; nodes: readonly NodeStatus[] }) {
  const columns: Column<Usage>[] = [
    { title: 'node', cell: ({ id }) => <NodeName id={id} nodes={nodes} /> },
    { title: 'full', cell: fullText },
    { title: 'used', kind: 'number', cell: (use) => `${bytesText(use.usedBytes)} of ${bytesText(use.maxBytes)}` },
    {
      title: '',
      cell: (use) => <Bar part={usedFraction(use)} isHigh={use.relief === undefined && usedFraction(use) > HIGH} />,
    },
  ];
  const byName = report.nodes.toSorted((a, b) => nameOf(a.id, nodes).localeCompare(nameOf(b.id, nodes)));
  const card = (title: string, uses: readonly Usage[]) => (
    <Card title={title}>
      <Chart
        timesMs={report.timesMs}
        marks={report.marks}
        lines={uses.map(({ id, series }) => ({ name: nameOf(id, nodes), colour: colourOf(id), values: series }))}
        text={bytesText}
      />
      <Table rows={uses.toSorted((a, b) => usedFraction(b) - usedFraction(a))} columns={columns} />
    </Card>
  );
  return (
    <div class="beside short">
      {card('Memory', byName.map(memoryOf))}
      {card('Disk', byName.map(diskOf))}
    </div>
  );
}

function memoryOf({ id, memoryBytes: series, memoryMaxBytes, memoryFullInS, evicts, isBounded }: NodeHistory): Usage {
  const whenFull = isBounded ? { relief: evicts ? 'keys are evicted' : 'keys are read from disk' } : {};
  return { id, series, usedBytes: lastOf(series), maxBytes: memoryMaxBytes, fullInS: memoryFullInS, ...whenFull };
}

function diskOf({ id, diskUsedBytes: series, diskFreeBytes, diskFullInS }: NodeHistory): Usage {
  const usedBytes = lastOf(series);
  return { id, series, usedBytes, maxBytes: usedBytes + diskFreeBytes, fullInS: diskFullInS };
}

function lastOf(series: Series): number {
  return series.findLast((value) => value !== null) ?? 0;
}

function usedFraction({ usedBytes, maxBytes }: Usage): number {
  return maxBytes === 0 ? 0 : usedBytes / maxBytes;
}

function fullText({ fullInS, relief }: Usage) {
  if (fullInS === null) return <span class="quiet">not expected</span>;
  if (relief !== undefined) return `in ${spanText(fullInS)}, then ${relief}`;
  return <span class={fullInS < SOON_S ? 'tag poor' : undefined}>in {spanText(fullInS)}</span>;
}
