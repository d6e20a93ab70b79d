/** The geometry of the ring on the page. A place on it is a part of the whole turn: 0 is at the top, 0.25 at the right. */
import type { NodeStatus } from '../monitoring/status/status-fields.js';

export interface Span {
  readonly from: number;
  readonly to: number;
}

export function pointAt(place: number, radius: number): readonly [x: number, y: number] {
  const angle = 2 * Math.PI * place;
  return [Number((radius * Math.sin(angle)).toFixed(2)), Number((-radius * Math.cos(angle)).toFixed(2))];
}

/** A path of SVG along these partitions, which are in their order. Neighbours make one arc. */
export function partitionsPath(partitions: readonly number[], count: number, radius: number): string {
  const runs: { from: number; to: number }[] = [];
  for (const partition of partitions) {
    const last = runs.at(-1);
    if (last?.to === partition) last.to++;
    else runs.push({ from: partition, to: partition + 1 });
  }
  return runs.map(({ from, to }) => arcPath({ from: from / count, to: to / count }, radius)).join('');
}

/** In two halves, because one arc of SVG can't end where it begins. */
export function arcPath({ from, to }: Span, radius: number): string {
  const arcTo = (place: number): string => `A${radius},${radius} 0 0 1 ${pointAt(place, radius)}`;
  return `M${pointAt(from, radius)}${arcTo((from + to) / 2)}${arcTo(to)}`;
}

/** Each node gets its share of the turn, beside the others of its zone. One that leaves has none, and gets a small one to be seen. */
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
