/**
 * Neighbour placement: a partition's replicas are its owner and the owner's nearest neighbours in the cycle.
 *
 * ```
 *   cycle              a  b  c  d  e  f  g
 *   partitions of d    half: d e c f b g a        half: d c e b f a g
 * ```
 *
 * The lists are built one position at a time. Each takes the nearest node that adds a zone or host. If that leaves
 * nodes with more than their weight's share, as unequal weights or zones do, runs of partitions go to the nearest nodes
 * with less. Every prefix of the lists is thus balanced, whatever the N of a keyspace.
 */
import { numbered } from './numbered.js';
import type { Site } from './zone-spread.js';

/** Later positions follow the cycle without balancing. */
const BALANCED_POSITIONS = 7;
const BALANCING_PASSES_MAX = 6;
/** A node may deviate from its share by this fraction, because each correction adds a replica set. */
const TOLERANCE = 0.04;
/** Exceeds `TOLERANCE`, because an exchange also adds replica sets to keyspaces with a lower N, for no gain. */
const EXCHANGE_TOLERANCE = 0.1;
/** Differs from the multiplier of shares, so that a share covers both halves of an owner's partitions. */
const HASH_MULTIPLIER = 0x85ebca6b;

/** Partitions of one owner that have the same preference list. Nodes are positions in the cycle. */
interface Run {
  readonly partitions: number[];
  /** The direction of the first step from the owner. */
  readonly side: 1 | -1;
  /** The start of the list, from the owner on. */
  readonly head: number[];
}

/** A run that may give its last position to any node that adds as much `novelty`. */
interface Choice {
  readonly run: Run;
  readonly novelty: number;
  /** The replicas per unit of weight that these nodes would have if they shared them evenly. */
  readonly level: number;
}

export class Neighbours {
  readonly #weights: readonly number[];
  readonly #zones: Int32Array;
  readonly #hosts: Int32Array;
  readonly #partitionCount: number;
  /** The number of lists that have each node in their head. */
  readonly #loads: number[];
  readonly #runs: Run[] = [];
  readonly #runOf: Run[] = [];

  /**
   * @param cycle the nodes that own a partition, in the order of the cycle
   * @param owners each partition's owner, as an index in `cycle`
   */
  constructor(cycle: readonly (Site & { readonly weight: number })[], owners: readonly number[]) {
    this.#weights = cycle.map(({ weight }) => weight);
    this.#zones = numbered(cycle.map(({ zone }) => zone));
    this.#hosts = numbered(cycle.map(({ host }) => host));
    this.#partitionCount = owners.length;
    // In hash order, few partitions change sides when their owner gains or loses others.
    const shuffled = [...owners.keys()].sort((a, b) => Math.imul(a, HASH_MULTIPLIER) - Math.imul(b, HASH_MULTIPLIER));
    const owned = cycle.map((): number[] => []);
    for (const partition of shuffled) owned[owners[partition]].push(partition);
    this.#loads = owned.map(({ length }) => length);
    for (const [owner, partitions] of owned.entries()) {
      const half = Math.ceil(partitions.length / 2);
      this.#runs.push({ partitions: partitions.slice(0, half), side: 1, head: [owner] });
      this.#runs.push({ partitions: partitions.slice(half).reverse(), side: -1, head: [owner] });
    }
    for (let length = 2; length <= Math.min(BALANCED_POSITIONS, cycle.length); length++) this.#extend(length);
    for (const run of this.#runs) for (const partition of run.partitions) this.#runOf[partition] = run;
  }

  /** The first `count` nodes for the partition, as indexes in the cycle. */
  walk(partition: number, count: number): number[] {
    const run = this.#runOf[partition];
    const nodes = run.head.slice(0, count);
    for (let step = 1; nodes.length < count; step++) {
      const node = this.#nodeAt(run, step);
      if (!run.head.includes(node)) nodes.push(node);
    }
    return nodes;
  }

  /** Adds a position to all lists. */
  #extend(length: number): void {
    const domains = { zones: new Set(this.#zones).size, hosts: new Set(this.#hosts).size };
    for (const run of this.#runs) {
      const node = this.#nearest(run, domains);
      run.head.push(node);
      this.#loads[node] += run.partitions.length;
    }
    const level = (length * this.#partitionCount) / sumOf(this.#weights);
    for (let pass = 0; pass < BALANCING_PASSES_MAX; pass++) {
      if (!this.#loads.some((_, node) => this.#deviates(node, level, length)) || !this.#balance(length)) break;
    }
    this.#fillHeavyNodes(length);
  }

  /** The nearest of the nodes that add the most to the list. */
  #nearest(run: Run, { zones, hosts }: { zones: number; hosts: number }): number {
    const { head } = run;
    const lacks = (domains: Int32Array, count: number): number =>
      Number(new Set(head.map((node) => domains[node])).size < count);
    const noveltyMax = 1 + 2 * lacks(this.#zones, zones) + lacks(this.#hosts, hosts);
    let [best, bestNovelty] = [0, 0];
    for (let step = 1; step < this.#loads.length && bestNovelty < noveltyMax; step++) {
      const node = this.#nodeAt(run, step);
      const novelty = this.#novelty(head, head.length, node);
      if (novelty > bestNovelty) [best, bestNovelty] = [node, novelty];
    }
    return best;
  }

  /** Gives the last position of runs to other nodes, the nearest first. Returns whether anything has changed. */
  #balance(length: number): boolean {
    const last = length - 1;
    const choices = this.#runs
      .filter(({ partitions }) => partitions.length > 0)
      .map((run) => this.#choiceOf(run, last))
      .filter(({ run, level }) => this.#surplus(run.head[last], level) >= 1);
    const runCount = this.#runs.length;
    for (let step = 1; step < this.#loads.length; step++) {
      for (const { run, novelty, level } of choices) {
        const [from, to] = [run.head[last], this.#nodeAt(run, step)];
        const count = Math.floor(
          Math.min(run.partitions.length, this.#surplus(from, level), -this.#surplus(to, level)),
        );
        if (count < 1 || this.#novelty(run.head, last, to) !== novelty) continue;
        if (!this.#deviates(from, level, length) && !this.#deviates(to, level, length)) continue;
        this.#runs.push({ partitions: run.partitions.splice(0, count), side: run.side, head: run.head.with(last, to) });
        this.#loads[from] -= count;
        this.#loads[to] += count;
      }
    }
    return this.#runs.length > runCount;
  }

  /**
   * A node with a large share of the partitions may already be in all the lists that end with a lighter node, so
   * `#balance` cannot fill it. It then takes an earlier position in a list that lacks it.
   */
  #fillHeavyNodes(length: number): void {
    const shares = cappedShares(this.#weights, length, this.#partitionCount);
    const surplus = (node: number): number => this.#loads[node] - shares[node];
    const isOverfull = (node: number): boolean => surplus(node) > Math.max(length, EXCHANGE_TOLERANCE * shares[node]);
    for (const [heavy, share] of shares.entries()) {
      if (share <= this.#partitionCount / 4) continue;
      const lacking = this.#runs.filter(({ partitions, head }) => partitions.length > 0 && !head.includes(heavy));
      for (const donor of this.#runs.filter(({ head }) => head.indexOf(heavy) >= 1)) {
        const light = donor.head[length - 1];
        if (this.#weights[light] >= this.#weights[heavy]) continue;
        for (const taker of lacking) {
          const wanted = Math.floor(Math.min(donor.partitions.length, surplus(light), -surplus(heavy)));
          if (wanted < 1 || !isOverfull(light)) break;
          const count = Math.min(wanted, taker.partitions.length);
          if (count > 0) this.#exchange(donor, taker, heavy, count);
        }
      }
    }
  }

  /**
   * Swaps `heavy` in `count` lists of `donor` with the same position of `taker`, which keeps the loads of all shorter
   * prefixes. The donor's lists then end with `heavy`. Does nothing if that would change any `#novelty`.
   */
  #exchange(donor: Run, taker: Run, heavy: number, count: number): void {
    const [at, last] = [donor.head.indexOf(heavy), donor.head.length - 1];
    const changes = [
      { run: donor, head: donor.head.with(at, taker.head[at]).with(last, heavy) },
      { run: taker, head: taker.head.with(at, heavy) },
    ];
    const novelties = (head: readonly number[]): string => head.map((node, k) => this.#novelty(head, k, node)).join();
    if (changes.some(({ run, head }) => novelties(head) !== novelties(run.head))) return;
    for (const { run, head } of changes) {
      this.#runs.push({ partitions: run.partitions.splice(0, count), side: run.side, head });
    }
    this.#loads[donor.head[last]] -= count;
    this.#loads[heavy] += count;
  }

  #choiceOf(run: Run, last: number): Choice {
    const from = run.head[last];
    const novelty = this.#novelty(run.head, last, from);
    const levelMax = this.#loads[from] / this.#weights[from];
    let [load, weight] = [0, 0];
    for (let node = 0; node < this.#loads.length; node++) {
      // A fuller node takes nothing from this run, and may be unable to give anything up.
      if (this.#loads[node] / this.#weights[node] > levelMax) continue;
      if (this.#novelty(run.head, last, node) !== novelty) continue;
      load += this.#loads[node];
      weight += this.#weights[node];
    }
    return { run, novelty, level: load / weight };
  }

  #surplus(node: number, level: number): number {
    return this.#loads[node] - level * this.#weights[node];
  }

  /** Rounding the owners' tokens accounts for up to one replica per position. */
  #deviates(node: number, level: number, length: number): boolean {
    return Math.abs(this.#surplus(node, level)) > Math.max(length, TOLERANCE * level * this.#weights[node]);
  }

  /** What a node adds to the first `count` of `head`: 0 if it is among them, else 1, plus 2 for a zone and 1 for a host. */
  #novelty(head: readonly number[], count: number, node: number): number {
    let [zone, host] = [2, 1];
    for (let at = 0; at < count; at++) {
      if (head[at] === node) return 0;
      if (this.#zones[head[at]] === this.#zones[node]) zone = 0;
      if (this.#hosts[head[at]] === this.#hosts[node]) host = 0;
    }
    return 1 + zone + host;
  }

  /** Steps alternate between both sides of the owner, and reach every other node once. */
  #nodeAt({ head, side }: Run, step: number): number {
    const distance = step % 2 === 1 ? (side * (step + 1)) / 2 : (-side * step) / 2;
    return (head[0] + distance + this.#loads.length) % this.#loads.length;
  }
}

/** Divides `copies` of each partition by weight, except that no node can have a partition twice. */
function cappedShares(weights: readonly number[], copies: number, partitionCount: number): number[] {
  let [left, weightLeft] = [copies, sumOf(weights)];
  for (const weight of weights.toSorted((a, b) => b - a)) {
    if (left * weight <= weightLeft) break;
    left -= 1;
    weightLeft -= weight;
  }
  return weights.map((weight) => partitionCount * Math.min(1, (left * weight) / weightLeft));
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}
