import assert from 'node:assert';
import type { RingNode } from './ring.js';
import { FREE } from './spacing.js';

/**
 * Divides tokens among nodes by weight, using Webster's method: each token goes to the node with the lowest quotient
 * (tokens + ½) / weight. Every node ends up with weight × λ tokens, rounded, for a common λ. Tokens per unit of weight
 * then differ between nodes a and b by at most ½ / weight(a) + ½ / weight(b), which is at most 1 for weights ≥ 1, and
 * moving a token cannot reduce the difference.
 *
 * All quotients below the last token's get a token, so only ties with that quotient need a choice.
 * @param held each node's current tokens. Ties go to the node with the largest surplus, so that fewer tokens move, then
 * to the zone with the fewest, so that zones can alternate on the ring
 * @returns each node's token quota; the sum is `tokenCount`
 */
export function apportion(tokenCount: number, nodes: readonly RingNode[], held: readonly number[]): number[] {
  const last = lastQuotient(tokenCount, nodes);
  const due = nodes.map(({ weight }) => {
    let tokens = Math.max(0, Math.ceil(weight * last - 0.5));
    // Correct floating-point error in the product by comparing quotients, for which ties are exact.
    while (tokens > 0 && quotient(tokens - 1, weight) >= last) tokens--;
    while (quotient(tokens, weight) < last) tokens++;
    return tokens;
  });
  const tied = [...nodes.keys()].filter((k) => quotient(due[k] ?? 0, nodes[k]?.weight ?? 1) === last);
  const left = tokenCount - due.reduce((sum, tokens) => sum + tokens, 0);
  assert(left >= 0 && left <= tied.length, 'tokens do not add up');
  for (const next of breakTies(nodes, due, held, tied).slice(0, left)) due[next] = (due[next] ?? 0) + 1;
  return due;
}

/** Orders the tied nodes by largest token surplus, then alternating between zones. */
function breakTies(
  nodes: readonly RingNode[],
  due: readonly number[],
  held: readonly number[],
  tied: readonly number[],
): number[] {
  const surplus = (number: number) => (held[number] ?? 0) - (due[number] ?? 0);
  const sorted = [...tied].sort((a, b) => surplus(b) - surplus(a) || a - b);
  const zones = new Map<string, ZoneQueue>();
  for (const [number, { zone, weight }] of nodes.entries()) {
    const queue = zones.get(zone) ?? { weight: 0, tokens: 0, numbers: [], next: 0 };
    zones.set(zone, queue);
    queue.weight += weight;
    queue.tokens += due[number] ?? 0;
  }
  for (const number of sorted) zones.get(nodes[number]?.zone ?? '')?.numbers.push(number);
  return sorted.map(() => {
    let best: ZoneQueue | undefined;
    for (const queue of zones.values()) {
      if (queue.next < queue.numbers.length && (best === undefined || goesBefore(queue, best, surplus))) best = queue;
    }
    assert(best !== undefined, 'the queues hold each node once');
    const number = frontOf(best);
    best.tokens++;
    best.next++;
    return number;
  });
}

/** The nodes of one zone that wait for a token. */
interface ZoneQueue {
  weight: number;
  tokens: number;
  readonly numbers: number[];
  next: number;
}

function frontOf(queue: ZoneQueue): number {
  return queue.numbers[queue.next] ?? FREE;
}

function goesBefore(one: ZoneQueue, other: ZoneQueue, surplus: (number: number) => number): boolean {
  const a = frontOf(one);
  const b = frontOf(other);
  return (surplus(b) - surplus(a) || one.tokens / one.weight - other.tokens / other.weight || a - b) < 0;
}

/** A node's priority for its next token under Webster's apportionment method. */
function quotient(tokens: number, weight: number): number {
  return (tokens + 0.5) / weight;
}

/** The quotient of the last token: λ, or the next value at which the rounding of a node changes. */
function lastQuotient(tokenCount: number, nodes: readonly RingNode[]): number {
  const totalWeight = nodes.reduce((sum, node) => sum + node.weight, 0);
  // Rounding changes the tokens of each node by at most ½, so λ is between these.
  const min = (tokenCount - nodes.length / 2) / totalWeight;
  const max = (tokenCount + nodes.length / 2) / totalWeight;
  const quotients: number[] = [];
  let given = 0;
  for (const { weight } of nodes) {
    const sure = Math.max(0, Math.ceil(weight * min - 0.5));
    given += sure;
    for (let tokens = sure; tokens <= weight * max; tokens++) quotients.push(quotient(tokens, weight));
  }
  quotients.sort((a, b) => a - b);
  const last = quotients[Math.max(0, tokenCount - given - 1)];
  assert(last !== undefined, 'fewer quotients than tokens');
  return last;
}
