import { numbered } from './numbered.js';
import type { RingNode } from './ring.js';
import { FREE, type Spacing } from './spacing.js';

/**
 * Places tokens on an empty ring in rounds, spreading each node's tokens evenly over the rounds. Within a round, a node
 * is placed after the node that it has followed least often. Each node thus gets many different neighbours, which share
 * its load when it fails.
 * @param due each node's token quota; the sum is `partitionCount`
 * @returns the index in `nodes` for each ring position
 */
export function initialLayout(
  partitionCount: number,
  nodes: readonly RingNode[],
  due: readonly number[],
  spacing: Spacing,
): Int32Array {
  const ring = new Int32Array(partitionCount).fill(FREE);
  const followed = new Uint16Array(nodes.length * nodes.length);
  const rounds = Math.max(...due);
  let at = 0;
  const pool = new Pool(nodes);
  for (let round = 0; round < rounds; round++) {
    for (const [node, tokens] of due.entries()) {
      if (Math.floor((tokens * (round + 1)) / rounds) > Math.floor((tokens * round) / rounds)) pool.add(node);
    }
    for (; pool.size > 0; at++) {
      const previous = ring[at - 1] ?? FREE;
      const next = pool.best(
        (node) => spacing.penaltyAt(ring, at, node),
        (node) => (previous === FREE ? 0 : (followed[previous * nodes.length + node] ?? 0)),
      );
      pool.remove(next);
      ring[at] = next;
      if (previous !== FREE) {
        const pair = previous * nodes.length + next;
        followed[pair] = (followed[pair] ?? 0) + 1;
      }
    }
  }
  return ring;
}

/** The nodes that are still to be placed in this round. */
class Pool {
  readonly #zones: Int32Array;
  readonly #hosts: Int32Array;
  readonly #members = new Set<number>();
  readonly #leftOfZone: Int32Array;
  readonly #leftOnHost: Int32Array;

  constructor(nodes: readonly RingNode[]) {
    this.#zones = numbered(nodes.map((node) => node.zone));
    this.#hosts = numbered(nodes.map((node) => node.host));
    this.#leftOfZone = new Int32Array(nodes.length);
    this.#leftOnHost = new Int32Array(nodes.length);
  }

  get size(): number {
    return this.#members.size;
  }

  add(number: number): void {
    this.#members.add(number);
    this.#count(number, 1);
  }

  remove(number: number): void {
    this.#members.delete(number);
    this.#count(number, -1);
  }

  /**
   * Returns the member with the lowest penalty. Ties go to the zone, then the host, with the most members left, which
   * would otherwise pile up at the end of the round; then to the lowest `repeatsOf`.
   */
  best(penaltyOf: (number: number) => number, repeatsOf: (number: number) => number): number {
    let best = FREE;
    let bestPenalty = 0;
    let bestRepeats = 0;
    for (const number of this.#members) {
      const penalty = penaltyOf(number);
      if (best !== FREE && penalty > bestPenalty) continue;
      const repeats = repeatsOf(number);
      const rank = best === FREE ? -1 : penalty - bestPenalty || this.#fewerLeft(number, best) || repeats - bestRepeats;
      if (rank >= 0) continue;
      best = number;
      bestPenalty = penalty;
      bestRepeats = repeats;
    }
    return best;
  }

  /**
   * Comparator that puts first the node whose zone has more unplaced nodes. Ties go to the node whose host has more.
   */
  #fewerLeft(one: number, other: number): number {
    return (
      (this.#leftOfZone[this.#zones[other] ?? 0] ?? 0) - (this.#leftOfZone[this.#zones[one] ?? 0] ?? 0) ||
      (this.#leftOnHost[this.#hosts[other] ?? 0] ?? 0) - (this.#leftOnHost[this.#hosts[one] ?? 0] ?? 0)
    );
  }

  #count(number: number, by: 1 | -1): void {
    const zone = this.#zones[number] ?? 0;
    const host = this.#hosts[number] ?? 0;
    this.#leftOfZone[zone] = (this.#leftOfZone[zone] ?? 0) + by;
    this.#leftOnHost[host] = (this.#leftOnHost[host] ?? 0) + by;
  }
}
