/**
 * Scores token spacing: any N consecutive tokens should be on N distinct nodes, hosts and zones. With distinct nodes a
 * ring walk skips nothing, so each token makes its node a primary of exactly N partitions.
 */
import { numbered } from './numbered.js';
import type { RingNode } from './ring.js';

/**
 * Layouts are made for the default N. With a larger N the nodes are still distinct, but a little less evenly spread.
 */
const PRIMARIES = 3;

/**
 * Penalties for nearby tokens that share a zone, host or node. A token has at most four close neighbours, so lesser
 * penalties never add up to a greater one.
 */
const SAME_ZONE = 1;
const SAME_HOST = 8;
const SAME_NODE = 64;

/** Marks a free token in a layout. */
export const FREE = -1;

/** A *reach* is the minimum distance at which two tokens of the same node, host or zone incur no penalty. */
export class Spacing {
  readonly #hosts: Int32Array;
  readonly #zones: Int32Array;
  readonly #nodeReach: number;
  readonly #hostReach: number;
  readonly #zoneReach: number;

  constructor(nodes: readonly RingNode[]) {
    this.#hosts = numbered(nodes.map((node) => node.host));
    this.#zones = numbered(nodes.map((node) => node.zone));
    this.#nodeReach = Math.min(PRIMARIES, nodes.length);
    this.#hostReach = Math.min(PRIMARIES, new Set(this.#hosts).size);
    this.#zoneReach = Math.min(PRIMARIES, new Set(this.#zones).size);
  }

  /** The penalty for placing `node` at position `at`; 0 is ideal. `ring` holds node indexes or FREE. */
  penaltyAt(ring: Int32Array, at: number, node: number): number {
    const size = ring.length;
    let penalty = 0;
    for (let distance = 1; distance < this.#nodeReach && distance < size; distance++) {
      const ahead = at + distance;
      const behind = at - distance;
      penalty += this.#pairPenalty(distance, node, ring[ahead < size ? ahead : ahead - size] ?? FREE);
      penalty += this.#pairPenalty(distance, node, ring[behind < 0 ? behind + size : behind] ?? FREE);
    }
    return penalty;
  }

  #pairPenalty(distance: number, one: number, other: number): number {
    if (other === FREE) return 0;
    let penalty = one === other ? SAME_NODE : 0;
    if (distance < this.#hostReach && this.#hosts[one] === this.#hosts[other]) penalty += SAME_HOST;
    if (distance < this.#zoneReach && this.#zones[one] === this.#zones[other]) penalty += SAME_ZONE;
    return penalty;
  }
}
