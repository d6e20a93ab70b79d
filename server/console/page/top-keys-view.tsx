import type { BigKey, HotKey } from '../../monitoring/cluster/report-fields.js';
import { bytesText, countText } from '../../monitoring/status/format.js';
import { callApi, useQuery } from './api-client.js';
import { Bar, Card, type Column, KeyLink, MissingNodes, QueryResult, Quiet, Table } from './components.js';
import type { ViewProps } from './view-props.js';

const BIG_COLUMNS: readonly Column<BigKey>[] = [
  { title: 'key', kind: 'bytes', cell: (key) => <KeyLink to={key} /> },
  { title: 'type', cell: ({ type }) => <span class="tag">{type}</span> },
  { title: 'size', kind: 'number', cell: ({ bytes }) => bytesText(bytes) },
  { title: 'elements', kind: 'number', cell: ({ elements }) => (elements === null ? '' : countText(elements)) },
];

export function TopKeysView({ nodes }: ViewProps) {
  const hot = useQuery(() => callApi('hotKeys', {}), [], Math.max(3000, 100 * nodes.length));
  const big = useQuery(
    () => callApi('bigKeys', {}),
    [],
    (report) => (report?.complete ? 15_000 : 2000),
  );
  return (
    <div class="beside">
      <Card title="Hot keys" note="sampled on all nodes over the last few seconds">
        <QueryResult query={hot}>
          {(report) => (
            <>
              <MissingNodes report={report} nodes={nodes} />
              <Table
                rows={report.keys}
                columns={hotColumns(report.keys[0]?.perSecond ?? 1)}
                empty={report.seconds === 0 ? 'Counting …' : 'No recent key accesses.'}
              />
            </>
          )}
        </QueryResult>
      </Card>
      <Card title="Big keys" note="by size and element count">
        <QueryResult query={big}>
          {(report) => (
            <>
              <MissingNodes report={report} nodes={nodes} />
              {!report.complete && <Quiet>The scan is still running. These results are partial.</Quiet>}
              <Table rows={report.keys} columns={BIG_COLUMNS} empty="No keys." />
            </>
          )}
        </QueryResult>
      </Card>
    </div>
  );
}

function hotColumns(rateMax: number): Column<HotKey>[] {
  const rateText = (rate: number): string => (rate > 0 && rate < 1 ? '< 1' : countText(Math.round(rate)));
  return [
    { title: 'key', kind: 'bytes', cell: (key) => <KeyLink to={key} /> },
    { title: 'per second', kind: 'number', cell: ({ perSecond }) => rateText(perSecond) },
    { title: 'writes', kind: 'number', cell: ({ writesPerSecond }) => rateText(writesPerSecond) },
    { title: '', cell: ({ perSecond }) => <Bar part={perSecond / rateMax} /> },
  ];
}
