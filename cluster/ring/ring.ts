/**
 * The consistent hashing ring and its preference lists. Each partition has one token, whose owner is first in the
 * partition's preference list. The other nodes follow as the placement scheme says.
 */
import assert from 'node:assert';
import { Neighbours } from './neighbours.js';
import type { Partition } from './slots.js';
import { type Site, ZoneSpread } from './zone-spread.js';

/** 40 hex digits, as in Redis. */
export type NodeId = string & { readonly brand: 'NodeId' };

/** What the ring needs to know about a node. */
export interface RingNode extends Site {
  readonly id: NodeId;
  /** The node's relative share of the partitions. An integer of at least 1. */
  readonly weight: number;
}

/**
 * Where the replicas of a partition are: on its owner's neighbours in a cycle of the nodes, or scattered over the owners
 * of the adjacent tokens, as in all clusters created before release 1.3.0.
 */
export type PlacementScheme = 'neighbours' | 'scattered';

/** To find the first k nodes of a preference list, visiting k times this many nodes is usually enough. */
const PREFIX_WALK_FACTOR = 8;

export class Ring {
  readonly partitionCount: number;
  /** The holder of each partition's token. */
  readonly owners: readonly NodeId[];
  /** The order of the nodes under neighbour placement. Undefined if the replicas are scattered. */
  readonly cycle: readonly NodeId[] | undefined;
  readonly #nodes: readonly RingNode[];
  readonly #ids: readonly NodeId[];
  /** Numbers of the nodes with a token, in the order of the cycle. */
  readonly #holdersInCycle: readonly number[] | undefined;
  #neighbours: Neighbours | undefined;
  /** The number (index in `#ids`) of the node that holds each partition's token. */
  readonly #holders: Int32Array;
  readonly #holderCount: number;
  /** Numbers of the nodes without a token, in the order of their ids. */
  readonly #tokenless: readonly number[];
  readonly #spread: ZoneSpread;
  readonly #lists: (readonly NodeId[] | undefined)[];
  /** Cached results of `firstOf`, by partition. */
  readonly #prefixes: (readonly NodeId[] | undefined)[];

  /**
   * @param owners each partition's token owner, as returned by `claim`; all must be in `nodes`
   * @param nodes all nodes, in any order; those without a token are the last fallbacks
   * @param cycle the same nodes, as returned by `arrangeCycle` or `updateCycle`
   */
  constructor(owners: readonly NodeId[], nodes: readonly RingNode[], cycle?: readonly NodeId[]) {
    const sorted = [...nodes].sort((a, b) => (a.id < b.id ? -1 : 1));
    const numbers = new Map(sorted.map((node, number) => [node.id, number]));
    assert(numbers.size === nodes.length, 'a node is on the ring twice');
    this.partitionCount = owners.length;
    this.owners = owners;
    this.cycle = cycle;
    this.#nodes = sorted;
    this.#ids = sorted.map((node) => node.id);
    this.#holders = Int32Array.from(owners, (id) => {
      const number = numbers.get(id);
      assert(number !== undefined, `a partition belongs to ${id}, which is not a node`);
      return number;
    });
    const holding = new Set(this.#holders);
    this.#holderCount = holding.size;
    this.#tokenless = [...sorted.keys()].filter((number) => !holding.has(number));
    this.#holdersInCycle = cycle?.map((id) => numbers.get(id) ?? -1).filter((number) => holding.has(number));
    assert((this.#holdersInCycle?.length ?? holding.size) === holding.size, 'the cycle must have each owner once');
    this.#spread = new ZoneSpread(sorted);
    this.#lists = new Array(owners.length).fill(undefined);
    this.#prefixes = new Array(owners.length).fill(undefined);
  }

  get scheme(): PlacementScheme {
    return this.cycle === undefined ? 'scattered' : 'neighbours';
  }

  /** HOT PATH. All nodes in the order in which they serve the partition. Always returns the same array. */
  preferenceList(partition: Partition): readonly NodeId[] {
    const known = this.#lists[partition];
    if (known !== undefined) return known;
    const list = this.#idsOf(this.#spread.order(this.#walk(partition)));
    this.#lists[partition] = list;
    return list;
  }

  /**
   * The first `count` nodes of the list, or all if there are fewer. Always returns the same array for the same count.
   * With many nodes this is far cheaper than the whole list, for code that looks at every partition after each change
   * of the ring.
   */
  firstOf(partition: Partition, count: number): readonly NodeId[] {
    const known = this.#prefixes[partition];
    if (known?.length === Math.min(count, this.#ids.length)) return known;
    const prefix = this.#lists[partition]?.slice(0, count) ?? this.#prefixOf(partition, count);
    this.#prefixes[partition] = prefix;
    return prefix;
  }

  #prefixOf(partition: Partition, count: number): readonly NodeId[] {
    const visitedMax = PREFIX_WALK_FACTOR * count;
    const first =
      visitedMax < this.#holderCount ? this.#spread.firstOf(this.#walkPrefix(partition, visitedMax), count) : undefined;
    return first === undefined ? this.preferenceList(partition).slice(0, count) : this.#idsOf(first);
  }

  #idsOf(numbers: readonly number[]): NodeId[] {
    const names: NodeId[] = [];
    for (const number of numbers) {
      const id = this.#ids[number];
      if (id !== undefined) names.push(id);
    }
    return names;
  }

  /** Returns all nodes, starting with the partition's owner. */
  #walk(partition: Partition): number[] {
    const visited = this.#walkPrefix(partition, this.#holderCount);
    // Rotate the nodes without a token, to spread the fallback load among them.
    const rotation = this.#tokenless.length === 0 ? 0 : partition % this.#tokenless.length;
    return [...visited, ...this.#tokenless.slice(rotation), ...this.#tokenless.slice(0, rotation)];
  }

  /** Returns the first `count` nodes of the walk, which must not exceed the nodes with a token. */
  #walkPrefix(partition: Partition, count: number): number[] {
    const cycle = this.#holdersInCycle;
    if (cycle === undefined) return this.#walkTokens(partition, count);
    if (this.#neighbours === undefined) {
      const positions = new Map(cycle.map((number, position) => [number, position]));
      const owners = Array.from(this.#holders, (number) => positions.get(number) ?? 0);
      this.#neighbours = new Neighbours(
        cycle.map((number) => this.#nodes[number]),
        owners,
      );
    }
    return this.#neighbours.walk(partition, count).map((position) => cycle[position]);
  }

  /**
   * Returns the first `count` distinct owners of the tokens from the partition on. Even partitions walk clockwise and
   * odd ones counterclockwise, so that both neighbours of a failed node share its role as first primary. If any N
   * consecutive tokens have distinct owners, each token is still in exactly N walks of N steps: those that start an even
   * distance away on one side, or an odd distance on the other.
   */
  #walkTokens(partition: Partition, count: number): number[] {
    const visited: number[] = [];
    const seen = new Uint8Array(this.#ids.length);
    const step = partition % 2 === 0 ? 1 : this.partitionCount - 1;
    let at: number = partition;
    for (let left = this.partitionCount; left > 0 && visited.length < count; left--) {
      const holder = this.#holders[at] ?? 0;
      if (seen[holder] === 0) visited.push(holder);
      seen[holder] = 1;
      at = (at + step) % this.partitionCount;
    }
    return visited;
  }
}
