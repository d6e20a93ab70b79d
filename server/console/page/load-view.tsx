/** The last hour: commands, latencies, what happened to nodes, memory and disks, slow requests. */
import type { HistoryReport, Mark, SlowRequest } from '../../monitoring/cluster/report-fields.js';
import { countText, latencyText } from '../../monitoring/status/amounts.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import { joinedHistory } from '../later-history.js';
import { escaped } from '../readable.js';
import { ask, useAsked } from './ask.js';
import { Chart, MARK_KINDS } from './chart.js';
import { addressOf } from './nodes.js';
import { Answered, Card, type Column, Name, NodeName, Silent, Table, timeText } from './parts.js';
import { goTo, linkTo, type Place } from './place.js';
import { Room } from './room.js';
import type { ViewProps } from './view-props.js';

const PAUSE_MS = 10_000;

const MARK_WORDS: Readonly<Record<Mark['what'], string>> = {
  down: 'went down',
  up: 'is back',
  started: 'started',
  joined: 'joined',
  left: 'left',
  forgotten: 'was given up',
  changed: 'was changed',
};

export function LoadView({ place, nodes }: ViewProps) {
  const { command = '', node = '' } = place;
  const history = useAsked<HistoryReport>(
    async (earlier) => {
      // The last step is asked for again: a node may have ended it a moment too late.
      const later = await ask('history', { sinceMs: earlier?.timesMs.at(-2) ?? 0, command, node });
      return earlier === undefined ? later : joinedHistory(earlier, later);
    },
    [command, node],
    PAUSE_MS,
  );
  const slowLog = useAsked(() => ask('slowLog', {}), [], PAUSE_MS);
  return (
    <>
      <Choices place={place} nodes={nodes} commands={history.answer?.commands ?? []} />
      <Answered asked={history}>{(report) => <History report={report} place={place} nodes={nodes} />}</Answered>
      <Card title="Slow requests" note="those over slowlog-log-slower-than, of all nodes">
        <Answered asked={slowLog}>
          {({ entries }) => <Table rows={entries} columns={slowColumns(nodes)} empty="None." />}
        </Answered>
      </Card>
    </>
  );
}

function Choices(props: { place: Place; nodes: readonly NodeStatus[]; commands: HistoryReport['commands'] }) {
  const { place, nodes, commands } = props;
  const choice = (name: string, all: string, options: (readonly [value: string, text: string])[]) => (
    <select
      aria-label={name}
      value={place[name] ?? ''}
      onChange={({ currentTarget }) => goTo({ ...place, [name]: currentTarget.value || undefined })}
    >
      {[['', all], ...options].map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </select>
  );
  const names = new Set([...commands.map(({ name }) => name), ...(place.command ? [place.command] : [])]);
  return (
    <div class="choices">
      {choice(
        'command',
        'All commands',
        [...names].sort().map((name) => [name, commandText(name)]),
      )}
      {choice(
        'node',
        'All nodes',
        nodes.map((node) => [node.id, addressOf(node)]),
      )}
    </div>
  );
}

function History({ report, place, nodes }: { report: HistoryReport; place: Place; nodes: readonly NodeStatus[] }) {
  const { timesMs, marks, commands } = report;
  const latencies = [
    { name: 'p50', colour: '#23a99a', values: report.p50Us },
    { name: 'p99', colour: '#4a86e8', values: report.p99Us },
    { name: 'p99.9', colour: '#d873b8', values: report.p999Us },
  ];
  const rate = [{ name: 'a second', colour: '#4a86e8', values: report.perSecond }];
  const rateText = (value: number): string => countText(value < 10 ? Number(value.toFixed(1)) : Math.round(value));
  const commandColumns: Column<(typeof commands)[number]>[] = [
    { title: 'command', cell: ({ name }) => <a href={linkTo({ ...place, command: name })}>{commandText(name)}</a> },
    { title: 'calls', kind: 'number', cell: ({ calls }) => countText(calls) },
  ];
  const markColumns: Column<Mark>[] = [
    { title: 'at', cell: ({ atMs }) => timeText(atMs) },
    {
      title: 'node',
      cell: ({ node, what, detail }) =>
        what === 'left' || what === 'forgotten' ? detail : <NodeName id={node} nodes={nodes} />,
    },
    {
      title: 'what',
      cell: ({ what, detail }) => (
        <>
          <span class={`tag ${MARK_KINDS[what]}`}>{MARK_WORDS[what]}</span> {what === 'changed' && detail}
        </>
      ),
    },
  ];
  return (
    <>
      <Silent report={report} nodes={nodes} />
      <div class="beside">
        <Card title="Throughput">
          <Chart timesMs={timesMs} marks={marks} lines={rate} text={rateText} />
        </Card>
        <Card title="Latency" note="from arrival to answer">
          <Chart timesMs={timesMs} marks={marks} lines={latencies} text={latencyText} isLogarithmic />
        </Card>
      </div>
      <div class="beside short">
        <Card title="Commands" note="in the last hour">
          <Table rows={commands} columns={commandColumns} empty="None." />
        </Card>
        <Card title="What happened" note="the marks in the charts">
          <Table rows={marks.toReversed()} columns={markColumns} empty="Nothing in the last hour." />
        </Card>
      </div>
      <Room report={report} nodes={nodes} />
    </>
  );
}

function commandText(name: string): string {
  return name.toUpperCase().replace('|', ' ');
}

function slowColumns(nodes: readonly NodeStatus[]): Column<SlowRequest>[] {
  return [
    { title: 'at', cell: ({ atMs }) => timeText(atMs) },
    { title: 'took', kind: 'number', cell: ({ us }) => latencyText(us) },
    { title: 'request', kind: 'bytes', cell: ({ args }) => <Name of={args.join(' ')} /> },
    { title: 'node', cell: ({ node }) => <NodeName id={node} nodes={nodes} /> },
    { title: 'client', cell: ({ client }) => escaped(client) },
  ];
}
