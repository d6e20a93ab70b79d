/** The reachability matrix: which peers each node can reach. */
import type { StatusReport } from '../../monitoring/cluster/status-report.js';
import { Card, countOf, Quiet } from './components.js';
import { addressOf, nameOf, shortNameOf } from './nodes.js';

/** Above this node count, cells are too small for labels and are drawn as dots. */
const NAMED_MAX = 12;
const LINES_MAX = 6;

export function Reachability({ status }: { status: StatusReport }) {
  const { nodes } = status;
  const lines = unreachableLines(status);
  return (
    <Card title="Reachability" note={nodes.length > 1 && 'Each row is the view from one node'}>
      <div class="reach">
        {nodes.length > NAMED_MAX ? <Dots status={status} /> : nodes.length > 1 && <Grid status={status} />}
        <div>
          {lines.length === 0 && (
            <Quiet>{nodes.length > 1 ? 'Each node reaches all others.' : 'This is the only node.'}</Quiet>
          )}
          {lines.slice(0, LINES_MAX).map((line) => (
            <p>{line}</p>
          ))}
          {lines.length > LINES_MAX && <Quiet>And {lines.length - LINES_MAX} more.</Quiet>}
        </div>
      </div>
    </Card>
  );
}

function unreachableLines({ nodes, views }: StatusReport): string[] {
  return nodes.flatMap((node) => {
    const observers = Object.keys(views).filter((id) => id !== node.id);
    const missing = observers.filter((id) => views[id]?.unreached.includes(node.id));
    if (missing.length === 0) return [];
    if (missing.length === observers.length) return [`No responding node can reach ${addressOf(node)}.`];
    const who =
      missing.length > 2 ? countOf(missing.length, 'node') : missing.map((id) => nameOf(id, nodes)).join(' and ');
    return [`${who} can't reach ${addressOf(node)}.`];
  });
}

function Grid({ status: { nodes, views } }: { status: StatusReport }) {
  const cell = (from: string, to: string) => {
    if (from === to) return <td />;
    if (views[from] === undefined) return <td class="unknown">?</td>;
    return views[from].unreached.includes(to) ? <td class="no">✕</td> : <td class="yes">✓</td>;
  };
  return (
    <table>
      <tbody>
        <tr class="to">
          <td />
          {nodes.map((node) => (
            <th scope="col">
              <span>{shortNameOf(node, nodes)}</span>
            </th>
          ))}
        </tr>
        {nodes.map((from) => (
          <tr>
            <th scope="row">{shortNameOf(from, nodes)}</th>
            {nodes.map((to) => cell(from.id, to.id))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** The compact matrix for large clusters. Uses only three SVG shapes regardless of the node count. */
function Dots({ status: { nodes, views } }: { status: StatusReport }) {
  const size = nodes.length;
  const columnOf = new Map(nodes.map(({ id }, column) => [id, column]));
  const unknown = nodes.map(({ id }, row) => (views[id] === undefined ? `M0,${row}h${size}v1H0z` : ''));
  const missed = nodes.flatMap(({ id }, row) =>
    (views[id]?.unreached ?? []).map((other) => `M${columnOf.get(other) ?? -1},${row}h1v1h-1z`),
  );
  return (
    <svg viewBox={`0 0 ${size} ${size}`} role="img" aria-label="A red dot for each link that is broken">
      <rect class="yes" width={size} height={size} />
      <path class="unknown" d={unknown.join('')} />
      <path class="no" d={missed.join('')} />
    </svg>
  );
}
