/** The Load view: throughput, latency, errors, node events, memory, disk usage and slow requests over the last hour. */
import type { HistoryReport, Series, SlowRequest, TimelineEvent } from '../../monitoring/cluster/report-fields.js';
import { countText, latencyText } from '../../monitoring/status/format.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import { escaped } from '../../types/view/escaping.js';
import { mergeHistory } from '../merge-history.js';
import { callApi, useQuery } from './api-client.js';
import { Capacity } from './capacity.js';
import { Chart, MARK_KINDS } from './chart.js';
import { Card, type Column, MissingNodes, Name, NodeName, QueryResult, Table, timeText } from './components.js';
import { addressOf } from './nodes.js';
import { goTo, linkTo, type Route } from './route.js';
import type { ViewProps } from './view-props.js';

const POLL_MS = 10_000;

const EVENT_LABELS: Readonly<Record<TimelineEvent['what'], string>> = {
  down: 'went down',
  up: 'is back',
  started: 'started',
  joined: 'joined',
  left: 'left',
  forgotten: 'was removed',
  changed: 'was changed',
};

export function LoadView({ route, nodes }: ViewProps) {
  const { command = '', node = '' } = route;
  const history = useQuery<HistoryReport>(
    async (earlier) => {
      // Refetch the last sample, because a node may have completed it just after the previous request.
      const later = await callApi('history', { sinceMs: earlier?.timesMs.at(-2) ?? 0, command, node });
      return earlier === undefined ? later : mergeHistory(earlier, later);
    },
    [command, node],
    POLL_MS,
  );
  const slowLog = useQuery(() => callApi('slowLog', {}), [], POLL_MS);
  return (
    <>
      <Choices route={route} nodes={nodes} commands={history.data?.commands ?? []} />
      <QueryResult query={history}>{(report) => <History report={report} route={route} nodes={nodes} />}</QueryResult>
      <Card title="Slow requests" note="over slowlog-log-slower-than, on all nodes">
        <QueryResult query={slowLog}>
          {({ entries }) => <Table rows={entries} columns={slowColumns(nodes)} empty="None." />}
        </QueryResult>
      </Card>
    </>
  );
}

function Choices(props: { route: Route; nodes: readonly NodeStatus[]; commands: HistoryReport['commands'] }) {
  const { route, nodes, commands } = props;
  const choice = (name: string, all: string, options: (readonly [value: string, text: string])[]) => (
    <select
      aria-label={name}
      value={route[name] ?? ''}
      onChange={({ currentTarget }) => goTo({ ...route, [name]: currentTarget.value || undefined })}
    >
      {[['', all], ...options].map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </select>
  );
  const names = new Set([...commands.map(({ name }) => name), ...(route.command ? [route.command] : [])]);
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

function History({ report, route, nodes }: { report: HistoryReport; route: Route; nodes: readonly NodeStatus[] }) {
  const { timesMs, marks, commands } = report;
  const latencies = [
    { name: 'p50', colour: '#23a99a', values: report.p50Us },
    { name: 'p99', colour: '#4a86e8', values: report.p99Us },
    { name: 'p99.9', colour: '#d873b8', values: report.p999Us },
  ];
  const rate = [{ name: 'per second', colour: '#4a86e8', values: report.perSecond }];
  const commandColumns: Column<(typeof commands)[number]>[] = [
    { title: 'command', cell: ({ name }) => <a href={linkTo({ ...route, command: name })}>{commandText(name)}</a> },
    { title: 'calls', kind: 'number', cell: ({ calls }) => countText(calls) },
  ];
  const markColumns: Column<TimelineEvent>[] = [
    { title: 'time', cell: ({ atMs }) => timeText(atMs) },
    {
      title: 'node',
      cell: ({ node, what, detail }) =>
        what === 'left' || what === 'forgotten' ? detail : <NodeName id={node} nodes={nodes} />,
    },
    {
      title: 'event',
      cell: ({ what, detail }) => (
        <>
          <span class={`tag ${MARK_KINDS[what]}`}>{EVENT_LABELS[what]}</span> {what === 'changed' && detail}
        </>
      ),
    },
  ];
  return (
    <>
      <MissingNodes report={report} nodes={nodes} />
      <div class="beside">
        <Card title="Throughput">
          <Chart timesMs={timesMs} marks={marks} lines={rate} text={rateText} />
        </Card>
        <Card title="Latency" note="from request to reply">
          <Chart timesMs={timesMs} marks={marks} lines={latencies} text={latencyText} isLogarithmic />
        </Card>
      </div>
      <div class="beside">
        <Errors
          title="Availability errors"
          report={report}
          values={report.availabilityErrorsPerSecond}
          colour="#d23c43"
        >
          No quorum, overload, or full or failed storage
        </Errors>
        <Errors title="Client errors" report={report} values={report.clientErrorsPerSecond} colour="#9b72e0">
          Wrong syntax, type, password or permissions
        </Errors>
      </div>
      <div class="beside short">
        <Card title="Commands" note="in the last hour">
          <Table rows={commands} columns={commandColumns} empty="None." />
        </Card>
        <Card title="Events" note="marked in the charts">
          <Table rows={marks.toReversed()} columns={markColumns} empty="Nothing in the last hour." />
        </Card>
      </div>
      <Capacity report={report} nodes={nodes} />
    </>
  );
}

/** Each cause has its own chart, so that a noisy client cannot hide a few failed writes. */
function Errors(props: { title: string; report: HistoryReport; values: Series; colour: string; children: string }) {
  const { title, report, values, colour } = props;
  const total = values.reduce<number>((sum, rate) => sum + ((rate ?? 0) * report.stepMs) / 1000, 0);
  return (
    <Card title={title} note={`${countText(Math.round(total))} in the last hour, for all commands`}>
      <div class="note">{props.children}</div>
      <Chart
        timesMs={report.timesMs}
        marks={report.marks}
        lines={[{ name: 'per second', colour, values }]}
        text={rateText}
      />
    </Card>
  );
}

function rateText(value: number): string {
  return countText(value < 10 ? Number(value.toFixed(3)) : Math.round(value));
}

function commandText(name: string): string {
  return name.toUpperCase().replace('|', ' ');
}

function slowColumns(nodes: readonly NodeStatus[]): Column<SlowRequest>[] {
  return [
    { title: 'time', cell: ({ atMs }) => timeText(atMs) },
    { title: 'duration', kind: 'number', cell: ({ us }) => latencyText(us) },
    { title: 'request', kind: 'bytes', cell: ({ args }) => <Name of={args.join(' ')} /> },
    { title: 'node', cell: ({ node }) => <NodeName id={node} nodes={nodes} /> },
    { title: 'client', cell: ({ client }) => escaped(client) },
  ];
}
