/**
 * The ring diagram. From the outside in: moving or under-replicated partitions, partitions coloured by owner, node
 * shares, zones, and transfers and broken links between nodes.
 */
import { useState } from 'preact/hooks';
import type { StatusReport } from '../../monitoring/cluster/status-report.js';
import { placementText } from '../../monitoring/status/placement-text.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import { arcPath, partitionsPath, pointAt, type Span, shareSpans } from '../ring-shape.js';
import { countOf } from './components.js';
import { addressOf, colourOf, shortNameOf } from './nodes.js';

const RADIUS = { state: 195, partitions: 178, shares: 144, zones: 119, zoneNames: 108, links: 122 };
const CHAR_WIDTH = 7.5;
const EMPTY_SPAN: Span = { from: 0, to: 0 };

export function Ring({ status }: { status: StatusReport }) {
  const { nodes, ring, partitions } = status;
  const [hovered, setHovered] = useState<string>();
  const spans = shareSpans(nodes);
  const spanOf = (id: string): Span => spans.get(id) ?? EMPTY_SPAN;
  const owned = nodes.map((): number[] => []);
  for (const [partition, owner] of ring.owners.entries()) owned[owner]?.push(partition);
  const chosen = nodes.find(({ id }) => id === hovered);
  const up = nodes.filter(({ reachable }) => reachable).length;
  const headline = up === nodes.length ? countOf(up, 'node') : `${up} of ${nodes.length} up`;
  return (
    <figure class="ring">
      <svg viewBox="-200 -200 400 400" role="img" aria-label={`The ring: ${headline}`}>
        <path class="short" d={partitionsPath(ring.short, partitions, RADIUS.state)} />
        <path class="moving" d={partitionsPath(ring.moving, partitions, RADIUS.state)} />
        <Zones nodes={nodes} spanOf={spanOf} />
        <Links status={status} spanOf={spanOf} />
        {nodes.map((node, index) => (
          <g
            key={node.id}
            class={`owner ${node.reachable ? node.state : 'down'} ${chosen && chosen !== node ? 'dim' : ''}`}
            style={{ color: colourOf(node.id) }}
            onPointerEnter={() => setHovered(node.id)}
            onPointerLeave={({ pointerType }) => pointerType === 'mouse' && setHovered(undefined)}
          >
            <path class="partitions" d={partitionsPath(owned[index] ?? [], partitions, RADIUS.partitions)} />
            <Share span={spanOf(node.id)} gap={nodes.length === 1 ? 0 : Math.min(0.005, 0.12 / nodes.length)} />
            <ArcLabel span={spanOf(node.id)} radius={RADIUS.shares} text={shortNameOf(node, nodes)} />
          </g>
        ))}
        <text class={chosen ? 'centre small' : 'centre'} y="-8">
          {chosen ? addressOf(chosen) : headline}
        </text>
        <text class="below" y="16">
          {chosen
            ? `${(chosen.share * 100).toFixed(1)} %, ${chosen.reachable ? countOf(chosen.held, 'partition') : 'down'}`
            : countOf(partitions, 'partition')}
        </text>
      </svg>
      <figcaption>
        <span>Stripes are partitions. Arcs are the nodes' shares.</span>
        {nodes.length > 1 && <span>Placement: {placementText(status)}.</span>}
        {ring.moving.length > 0 && <span class="legend moving">{countOf(ring.moving.length, 'partition')} moving</span>}
        {ring.short.length > 0 && (
          <span class="legend short">{countOf(ring.short.length, 'partition')} under-replicated</span>
        )}
      </figcaption>
    </figure>
  );
}

/** Draws a node's share as one dash of a circle's stroke, because browsers can animate the dash length. */
function Share({ span: { from, to }, gap }: { span: Span; gap: number }) {
  const circumference = 2 * Math.PI * RADIUS.shares;
  const length = (to - from - gap) * circumference;
  const style = {
    strokeDasharray: `${length} ${circumference - length}`,
    strokeDashoffset: `${-(from + gap / 2) * circumference}px`,
  };
  return <circle class="share" r={RADIUS.shares} transform="rotate(-90)" style={style} />;
}

/** Draws an upright label centred on an arc, or nothing if it does not fit. */
function ArcLabel({ span: { from, to }, radius, text }: { span: Span; radius: number; text: string }) {
  if (text.length * CHAR_WIDTH > Math.min(to - from, 0.13) * 2 * Math.PI * radius) return null;
  const middle = (from + to) / 2;
  const rotation = middle * 360 + (middle > 0.25 && middle < 0.75 ? 180 : 0);
  return <text transform={`translate(${pointAt(middle, radius)}) rotate(${rotation})`}>{text}</text>;
}

function Zones({ nodes, spanOf }: { nodes: readonly NodeStatus[]; spanOf: (id: string) => Span }) {
  const zones = [...new Set(nodes.map(({ zone }) => zone))].filter((zone) => zone !== '');
  return (
    <g class="zones">
      {zones.map((zone) => {
        const spans = nodes.filter((node) => node.zone === zone).map(({ id }) => spanOf(id));
        const span = {
          from: Math.min(...spans.map(({ from }) => from)) + 0.005,
          to: Math.max(...spans.map(({ to }) => to)) - 0.005,
        };
        return (
          <>
            <path d={arcPath(span, RADIUS.zones)} />
            <ArcLabel span={span} radius={RADIUS.zoneNames} text={zone} />
          </>
        );
      })}
    </g>
  );
}

function Links({
  status: { nodes, transfers, views },
  spanOf,
}: {
  status: StatusReport;
  spanOf: (id: string) => Span;
}) {
  const endOf = (id: string) => pointAt((spanOf(id).from + spanOf(id).to) / 2, RADIUS.links);
  const curve = (from: string, to: string): string => {
    const [[x1, y1], [x2, y2]] = [endOf(from), endOf(to)];
    return `M${x1},${y1}Q${(x1 + x2) / 3},${(y1 + y2) / 3} ${x2},${y2}`;
  };
  // Skip links to nodes that are down, which are already drawn in red.
  const up = new Set(nodes.filter(({ reachable }) => reachable).map(({ id }) => id));
  const broken = Object.entries(views).flatMap(([id, { unreached }]) =>
    unreached.filter((other) => up.has(other)).map((other) => (id < other ? curve(id, other) : curve(other, id))),
  );
  return (
    <>
      <path class="broken" d={[...new Set(broken)].join('')} />
      {transfers
        .filter(({ partitionsDone, partitions }) => partitionsDone < partitions)
        .map(({ from, to }) => (
          <path key={from + to} class="transfer" d={curve(from, to)} style={{ color: colourOf(from) }} />
        ))}
    </>
  );
}
