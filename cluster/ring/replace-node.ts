import assert from 'node:assert';
import { claim } from './claim.js';
import type { NodeId, RingNode } from './ring.js';
import { FREE, Spacing } from './spacing.js';

/**
 * Returns the layout after replacing a node. The replacement inherits the old node's tokens, and nothing else moves, if
 * it has no tokens yet, the same weight, and no worse host and zone spacing. Otherwise the change is treated as a leave
 * plus a join.
 * @param nodes as for `claim`, after the change: includes `replacement` but not `old`
 * @param previous the current layout
 * @param old the node being replaced, which may already have no tokens
 */
export function replaceNode(
  partitionCount: number,
  nodes: readonly RingNode[],
  previous: readonly NodeId[],
  old: RingNode,
  replacement: RingNode,
): NodeId[] {
  assert(nodes.some(({ id }) => id === replacement.id) && !nodes.some(({ id }) => id === old.id), 'no replacement');
  const fits =
    previous.includes(old.id) &&
    !previous.includes(replacement.id) &&
    old.weight === replacement.weight &&
    penaltyWith(nodes, previous, old, replacement.id) <=
      penaltyWith([...nodes.filter(({ id }) => id !== replacement.id), old], previous, old, old.id);
  if (!fits) return claim(partitionCount, nodes, previous);
  return previous.map((holder) => (holder === old.id ? replacement.id : holder));
}

/** The total spacing penalty of `old`'s tokens if `holder`, one of `nodes`, owned them. */
function penaltyWith(nodes: readonly RingNode[], previous: readonly NodeId[], old: RingNode, holder: NodeId): number {
  const spacing = new Spacing(nodes);
  const numbers = new Map(nodes.map(({ id }, number) => [id, number]));
  const ring = Int32Array.from(previous, (id) => numbers.get(id === old.id ? holder : id) ?? FREE);
  let penalty = 0;
  for (const [position, id] of previous.entries()) {
    if (id === old.id) penalty += spacing.penaltyAt(ring, position, ring[position] ?? FREE);
  }
  return penalty;
}
