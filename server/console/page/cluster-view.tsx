import type { StatusReport } from '../../monitoring/cluster/status-report.js';
import { countText, latencyText } from '../../monitoring/status/amounts.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import { Answered, Card, type Column, NodeName, Table } from './parts.js';
import { linkTo } from './place.js';
import { Reach } from './reach.js';
import { Ring } from './ring.js';
import { UnderWay } from './under-way.js';
import type { ViewProps } from './view-props.js';

export function ClusterView({ status }: ViewProps) {
  if (status.answer === undefined) return <Answered asked={status}>{() => null}</Answered>;
  const { answer } = status;
  // Who needs a look comes first.
  const nodes = answer.nodes.toSorted((a, b) => Number(isCalm(a)) - Number(isCalm(b)));
  return (
    <>
      <div class="beside">
        <Card title="Ring" note={`as ${answer.asked} sees it`}>
          <Ring status={answer} />
        </Card>
        <div class="stack">
          <UnderWay status={answer} />
          <Reach status={answer} />
        </div>
      </div>
      <Card title="Nodes" note="Each key has several copies, and counts at its first node. p99.9 is of the last minute">
        <Table rows={nodes} columns={columnsOf(answer)} />
      </Card>
    </>
  );
}

function isCalm(node: NodeStatus): boolean {
  return stateOf(node)[0] === 'good';
}

function stateOf(node: NodeStatus): readonly [kind: string, text: string] {
  if (!node.reachable) return ['bad', 'down'];
  if (!node.answered) return ['bad', 'silent'];
  if (node.troubles[0] !== undefined) return ['poor', node.troubles[0]];
  if (node.clock !== null && node.clock !== 'right') return ['poor', `clock ${node.clock}`];
  if (node.state === 'leaving') return ['busy', 'leaving'];
  if (node.toReceive > 0) return ['busy', `receiving ${node.toReceive}`];
  return node.catchesUp ? ['busy', 'catching up'] : ['good', 'up'];
}

function columnsOf({ nodes, views }: StatusReport): Column<NodeStatus>[] {
  const number = (title: string, of: (node: NodeStatus) => number | null | undefined, text = countText) => ({
    title,
    kind: 'number' as const,
    cell: (node: NodeStatus) => {
      const value = of(node) ?? null;
      return value === null ? '–' : text(value);
    },
  });
  const hasZones = nodes.some(({ zone }) => zone !== '');
  const hasVersions = new Set(nodes.flatMap(({ program }) => program ?? [])).size > 1;
  return [
    {
      title: 'node',
      cell: ({ id }) => (
        <a href={linkTo({ view: 'load', node: id })} title={id}>
          <NodeName id={id} nodes={nodes} />
        </a>
      ),
    },
    { title: 'state', cell: (node) => <span class={`tag ${stateOf(node)[0]}`}>{stateOf(node)[1]}</span> },
    ...(hasZones ? [{ title: 'zone', cell: ({ zone }: NodeStatus) => zone }] : []),
    number(
      'share',
      ({ share }) => share,
      (share) => `${(share * 100).toFixed(1)} %`,
    ),
    number('partitions held', ({ held }) => held),
    number('keys first', ({ keys }) => keys),
    number('clients', ({ id }) => views[id]?.clients),
    number('commands/s', ({ id }) => views[id]?.commandsPerSecond),
    number('hints kept', ({ hints }) => hints),
    number('read p99.9', ({ getP999Us }) => getP999Us, latencyText),
    number('write p99.9', ({ putP999Us }) => putP999Us, latencyText),
    ...(hasVersions ? [{ title: 'version', cell: ({ program }: NodeStatus) => program ?? '–' }] : []),
  ];
}
