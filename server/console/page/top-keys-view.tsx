import type { BigKey, HotKey } from '../../monitoring/cluster/report-fields.js';
import { bytesText, countText } from '../../monitoring/status/amounts.js';
import { ask, useAsked } from './ask.js';
import { Answered, Bar, Card, type Column, KeyLink, Quiet, Silent, Table } from './parts.js';
import type { ViewProps } from './view-props.js';

const BIG_COLUMNS: readonly Column<BigKey>[] = [
  { title: 'key', kind: 'bytes', cell: (key) => <KeyLink to={key} /> },
  { title: 'type', cell: ({ type }) => <span class="tag">{type}</span> },
  { title: 'size', kind: 'number', cell: ({ bytes }) => bytesText(bytes) },
  { title: 'elements', kind: 'number', cell: ({ elements }) => (elements === null ? '' : countText(elements)) },
];

export function TopKeysView({ nodes }: ViewProps) {
  const hot = useAsked(() => ask('hotKeys', {}), [], Math.max(3000, 100 * nodes.length));
  const big = useAsked(
    () => ask('bigKeys', {}),
    [],
    (report) => (report?.complete ? 15_000 : 2000),
  );
  return (
    <div class="beside">
      <Card title="Hot keys" note="by a sample of the last seconds, at all nodes">
        <Answered asked={hot}>
          {(report) => (
            <>
              <Silent report={report} nodes={nodes} />
              <Table
                rows={report.keys}
                columns={hotColumns(report.keys[0]?.perSecond ?? 1)}
                empty={report.seconds === 0 ? 'Counting …' : 'No key is asked for now.'}
              />
            </>
          )}
        </Answered>
      </Card>
      <Card title="Big keys" note="the biggest and the longest">
        <Answered asked={big}>
          {(report) => (
            <>
              <Silent report={report} nodes={nodes} />
              {!report.complete && <Quiet>The nodes are still looking. This is what they have found so far.</Quiet>}
              <Table rows={report.keys} columns={BIG_COLUMNS} empty="No keys." />
            </>
          )}
        </Answered>
      </Card>
    </div>
  );
}

function hotColumns(most: number): Column<HotKey>[] {
  const rateText = (rate: number): string => (rate > 0 && rate < 1 ? '< 1' : countText(Math.round(rate)));
  return [
    { title: 'key', kind: 'bytes', cell: (key) => <KeyLink to={key} /> },
    { title: 'a second', kind: 'number', cell: ({ perSecond }) => rateText(perSecond) },
    { title: 'writes', kind: 'number', cell: ({ writesPerSecond }) => rateText(writesPerSecond) },
    { title: '', cell: ({ perSecond }) => <Bar part={perSecond / most} /> },
  ];
}
