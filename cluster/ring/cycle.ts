/**
 * The cycle of neighbour placement: an order of the members in which nodes of one zone or host stay apart. A change
 * moves no other node in the cycle, because that would move its data.
 */
import { addTo } from '../bytes/add-to.js';
import type { NodeId, RingNode } from './ring.js';

/**
 * The penalty for two nodes of one domain, by their distance. With these values, nodes that join zone by zone fill one
 * gap in the cycle: `a a b c`, `a b a b c`, `a b c a b c`.
 */
const PENALTY_AT = [0, 3, 2];
/** A shared zone counts for more than any shared hosts around a node. */
const ZONE_FACTOR = 16;
const REPAIR_PASSES = 2;

type Penalty = (a: RingNode, b: RingNode, distance: number) => number;

/**
 * Returns the cycle after nodes have joined or left. Of equally good positions, a new node takes that of one that has
 * left.
 */
export function updateCycle(previous: readonly NodeId[], nodes: readonly RingNode[]): NodeId[] {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const cycle = previous.flatMap((id) => byId.get(id) ?? []);
  const vacated = previous.findIndex((id) => !byId.has(id));
  const penalty = penaltyAmong(nodes);
  const known = new Set(previous);
  for (const node of sortedById(nodes)) if (!known.has(node.id)) insert(cycle, node, vacated, penalty);
  return cycle.map(({ id }) => id);
}

/** Builds a cycle from scratch. Keeps `previous`, which must have the same nodes, unless the new one is better. */
export function arrangeCycle(nodes: readonly RingNode[], previous?: readonly NodeId[]): NodeId[] {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const before = previous?.flatMap((id) => byId.get(id) ?? []) ?? sortedById(nodes);
  const penalty = penaltyAmong(nodes);
  const cycle = alternate(before);
  for (let pass = 0; pass < REPAIR_PASSES; pass++) {
    for (const node of before) {
      const at = cycle.indexOf(node);
      cycle.splice(at, 1);
      insert(cycle, node, at, penalty);
    }
  }
  return (penaltyOf(cycle, penalty) < penaltyOf(before, penalty) ? cycle : before).map(({ id }) => id);
}

/** Interleaves the zones, and within a zone its hosts, with the nodes of each evenly spaced. */
function alternate(nodes: readonly RingNode[]): RingNode[] {
  return interleave(groupedBy(nodes, 'zone').map((members) => interleave(groupedBy(members, 'host'))));
}

function groupedBy(nodes: readonly RingNode[], domain: 'zone' | 'host'): RingNode[][] {
  const groups = new Map<string, RingNode[]>();
  for (const node of nodes) addTo(groups, node[domain], node);
  return [...groups.values()];
}

function interleave(groups: readonly (readonly RingNode[])[]): RingNode[] {
  return groups
    .flatMap((group, number) =>
      group.map((node, at) => ({ node, position: (at + number / groups.length) / group.length })),
    )
    .sort((a, b) => a.position - b.position)
    .map(({ node }) => node);
}

/** Inserts the node where it adds the least penalty: at `preferred` if that is such a position. */
function insert(cycle: RingNode[], node: RingNode, preferred: number, penalty: Penalty): void {
  const costs = Array.from({ length: cycle.length + 1 }, (_, at) => insertionCost(cycle, node, at, penalty));
  const least = Math.min(...costs);
  cycle.splice(costs[preferred] === least ? preferred : costs.lastIndexOf(least), 0, node);
}

function insertionCost(cycle: readonly RingNode[], node: RingNode, at: number, penalty: Penalty): number {
  // Any three nodes are all neighbours.
  if (cycle.length < 3) return 0;
  const [a, b, c, d] = [-2, -1, 0, 1].map((offset) => cycle[(at + offset + cycle.length) % cycle.length]);
  const added = penalty(a, node, 2) + penalty(b, node, 1) + penalty(node, c, 1) + penalty(node, d, 2);
  return added + penalty(b, c, 2) - penalty(b, c, 1) - penalty(a, c, 2) - penalty(b, d, 2);
}

function penaltyOf(cycle: readonly RingNode[], penalty: Penalty): number {
  const after = (at: number, distance: number): number =>
    penalty(cycle[at], cycle[(at + distance) % cycle.length], distance);
  return cycle.reduce((sum, _, at) => sum + after(at, 1) + after(at, 2), 0);
}

/** Two domains can only alternate, so nodes at a distance of two must share one. */
function penaltyAmong(nodes: readonly RingNode[]): Penalty {
  const [zones, hosts] = [groupedBy(nodes, 'zone').length, groupedBy(nodes, 'host').length];
  return (a, b, distance) =>
    PENALTY_AT[distance] *
    (ZONE_FACTOR * Number(distance < zones && a.zone === b.zone) + Number(distance < hosts && a.host === b.host));
}

function sortedById(nodes: readonly RingNode[]): RingNode[] {
  return nodes.toSorted((a, b) => (a.id < b.id ? -1 : 1));
}
