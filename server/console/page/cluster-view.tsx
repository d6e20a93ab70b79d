import type { StatusReport } from '../../monitoring/cluster/status-report.js';
import { countText, latencyText } from '../../monitoring/status/format.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import { Activity } from './activity.js';
import { Card, type Column, countOf, NodeName, QueryResult, sinceText, Table } from './components.js';
import { Keyspaces } from './keyspaces.js';
import { Reachability } from './reachability.js';
import { Ring } from './ring.js';
import { linkTo } from './route.js';
import type { ViewProps } from './view-props.js';

export function ClusterView({ status }: ViewProps) {
  if (status.data === undefined) return <QueryResult query={status}>{() => null}</QueryResult>;
  const { data } = status;
  // List nodes that need attention first.
  const nodes = data.nodes.toSorted((a, b) => Number(isHealthy(a)) - Number(isHealthy(b)));
  const versions = [...new Set(nodes.flatMap(({ program }) => program ?? []))].sort((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );
  return (
    <>
      <div class="beside">
        <Card title="Ring" note={`as seen by ${data.asked}`}>
          <Ring status={data} />
        </Card>
        <div class="stack">
          <Activity status={data} />
          <Reachability status={data} />
        </div>
      </div>
      <Card title="Nodes" note="Each key is counted once, on its first replica. p99.9 covers the last minute">
        {versions.length > 1 && <p class="warn">Mixed versions: {versions.join(', ')}.</p>}
        <Table rows={nodes} columns={columnsOf(data, versions)} />
      </Card>
      <Keyspaces status={data} />
    </>
  );
}

function isHealthy(node: NodeStatus): boolean {
  return stateOf(node)[0] === 'good';
}

function stateOf(node: NodeStatus): readonly [kind: string, text: string] {
  if (!node.reachable) return ['bad', 'down'];
  if (!node.answered) return ['bad', 'not responding'];
  if (node.troubles[0] !== undefined) return ['poor', node.troubles[0]];
  if (node.clock !== null && node.clock !== 'right') return ['poor', `clock ${node.clock}`];
  if (node.slowCause) return ['poor', `slow (${node.slowCause})`];
  if (node.state === 'leaving') return ['busy', 'leaving'];
  if (node.readiness === 'refilling') return ['poor', `refilling, ${countOf(node.toReceive, 'partition')} left`];
  if (node.toReceive > 0) return ['busy', `receiving ${countOf(node.toReceive, 'partition')}`];
  return node.catchesUp ? ['busy', 'catching up'] : ['good', 'up'];
}

/** `versions` are those in use, oldest first. */
function columnsOf({ nodes, views, at }: StatusReport, versions: readonly string[]): Column<NodeStatus>[] {
  const number = (title: string, of: (node: NodeStatus) => number | null | undefined, text = countText) => ({
    title,
    kind: 'number' as const,
    cell: (node: NodeStatus) => {
      const value = of(node) ?? null;
      return value === null ? '–' : text(value);
    },
  });
  const hasZones = nodes.some(({ zone }) => zone !== '');
  return [
    {
      title: 'node',
      cell: ({ id }) => (
        <a href={linkTo({ view: 'load', node: id })} title={id}>
          <NodeName id={id} nodes={nodes} />
        </a>
      ),
    },
    {
      title: 'state',
      cell: (node) => (
        <>
          <span class={`tag ${stateOf(node)[0]}`}>{stateOf(node)[1]}</span>
          {!node.reachable && <div class="note">{sinceText(node.downSince, at)}</div>}
        </>
      ),
    },
    ...(hasZones ? [{ title: 'zone', cell: ({ zone }: NodeStatus) => zone }] : []),
    number(
      'share',
      ({ share }) => share,
      (share) => `${(share * 100).toFixed(1)} %`,
    ),
    number('partitions held', ({ held }) => held),
    number('keys owned', ({ keys }) => keys),
    number('clients', ({ id }) => views[id]?.clients),
    number('commands/s', ({ id }) => views[id]?.commandsPerSecond),
    number('pending hints', ({ hints }) => hints),
    number('read p99.9', ({ getP999Us }) => getP999Us, latencyText),
    number('write p99.9', ({ putP999Us }) => putP999Us, latencyText),
    {
      title: 'version',
      cell: ({ program }) =>
        program === null || program === versions.at(-1) ? (
          (program ?? '–')
        ) : (
          <span class="tag poor">{program}, older</span>
        ),
    },
  ];
}
