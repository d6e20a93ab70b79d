/** Geometry of the ring diagram. Positions are fractions of a full circle: 0 is at the top, 0.25 at the right. */
import type { NodeStatus } from '../monitoring/status/status-fields.js';

export interface Span {
  readonly from: number;
  readonly to: number;
}

export function pointAt(position: number, radius: number): readonly [x: number, y: number] {
  const angle = 2 * Math.PI * position;
  return [Number((radius * Math.sin(angle)).toFixed(2)), Number((-radius * Math.cos(angle)).toFixed(2))];
}

/** Returns an SVG path covering the given sorted partitions. Adjacent partitions merge into one arc. */
export function partitionsPath(partitions: readonly number[], count: number, radius: number): string {
  const runs: { from: number; to: number }[] = [];
  for (const partition of partitions) {
    const last = runs.at(-1);
    if (last?.to === partition) last.to++;
    else runs.push({ from: partition, to: partition + 1 });
  }
  return runs.map(({ from, to }) => arcPath({ from: from / count, to: to / count }, radius)).join('');
}

/** Draws the arc in two halves, because a single SVG arc can't form a full circle. */
export function arcPath({ from, to }: Span, radius: number): string {
  const arcTo = (position: number): string => `A${radius},${radius} 0 0 1 ${pointAt(position, radius)}`;
  return `M${pointAt(from, radius)}${arcTo((from + to) / 2)}${arcTo(to)}`;
}

/**
 * Assigns each node an arc proportional to its share, grouped by zone. A leaving node has no share, but gets a minimum
 * arc to stay visible.
 */
export function shareSpans(nodes: readonly Pick<NodeStatus, 'id' | 'zone' | 'share'>[]): Map<string, Span> {
  const sizeOf = ({ share }: (typeof nodes)[number]): number => Math.max(share, 0.25 / nodes.length);
  const total = nodes.reduce((sum, node) => sum + sizeOf(node), 0);
  const spans = new Map<string, Span>();
  let from = 0;
  for (const node of nodes.toSorted((a, b) => a.zone.localeCompare(b.zone))) {
    const to = from + sizeOf(node) / total;
    spans.set(node.id, { from, to });
    from = to;
  }
  return spans;
}
