import { FREE, type Spacing } from './spacing.js';

/** Bounds the search, because some spacing violations cannot be removed if zones or hosts are very uneven. */
const TRIALS_MAX = 500_000;
const ROUNDS_MAX = 4;

/**
 * Swaps pairs of tokens while that improves the layout. Every node keeps its token count.
 * @param before the layout against which moves are counted; a FREE position always counts as moved
 * @param extraMovesMax how many more tokens may move
 */
export function improveLayout(ring: Int32Array, before: Int32Array, extraMovesMax: number, spacing: Spacing): void {
  const search = new Search(ring, before, extraMovesMax, spacing);
  for (let round = 0; round < ROUNDS_MAX; round++) if (!search.round()) return;
}

interface Exchange {
  readonly other: number;
  readonly gain: number;
  readonly moves: number;
}

class Search {
  readonly #ring: Int32Array;
  readonly #before: Int32Array;
  readonly #spacing: Spacing;
  readonly #all: readonly number[];
  /** Each node's cached penalty at the current position, valid if its `#cachedAt` entry equals `#pass`. */
  readonly #penaltyOf: Int32Array;
  readonly #cachedAt: Int32Array;
  #pass = 0;
  #movesLeft: number;
  #trialsLeft = TRIALS_MAX;

  constructor(ring: Int32Array, before: Int32Array, extraMovesMax: number, spacing: Spacing) {
    this.#ring = ring;
    this.#before = before;
    this.#spacing = spacing;
    this.#all = [...ring.keys()];
    const nodeCount = ring.reduce((max, node) => Math.max(max, node), FREE) + 1;
    this.#penaltyOf = new Int32Array(nodeCount);
    this.#cachedAt = new Int32Array(nodeCount);
    this.#movesLeft = extraMovesMax;
  }

  /** Runs one optimisation pass. Returns whether any tokens were swapped. */
  round(): boolean {
    let improved = false;
    let moved = this.#all.filter((position) => this.#moved(position) === 1);
    for (let position = 0; position < this.#ring.length && this.#trialsLeft > 0; position++) {
      if (this.#penalty(position) === 0) continue;
      // Exchanging two tokens that have not moved yet costs two moves.
      const others = this.#movesLeft >= 2 || this.#moved(position) === 1 ? this.#all : moved;
      this.#trialsLeft -= others.length;
      const exchange = this.#bestExchange(position, others);
      if (exchange === undefined) continue;
      swap(this.#ring, position, exchange.other);
      this.#movesLeft -= exchange.moves;
      if (exchange.moves !== 0) moved = this.#all.filter((at) => this.#moved(at) === 1);
      improved = true;
    }
    return improved;
  }

  /** The best swap of the token at `position` with one of `others`: highest gain, then fewest moves. */
  #bestExchange(position: number, others: readonly number[]): Exchange | undefined {
    const ring = this.#ring;
    const own = ring[position] ?? FREE;
    const penaltyHere = this.#penalty(position);
    this.#pass++;
    let best: Exchange | undefined;
    for (const other of others) {
      const theirs = ring[other] ?? FREE;
      // A swap that improves only the other position is found when that position is visited.
      if (theirs === own || this.#penaltyAt(position, theirs) >= penaltyHere) continue;
      const movesBefore = this.#moved(position) + this.#moved(other);
      const penaltyBefore = penaltyHere + this.#penalty(other);
      swap(ring, position, other);
      const moves = this.#moved(position) + this.#moved(other) - movesBefore;
      const gain = penaltyBefore - this.#penalty(position) - this.#penalty(other);
      swap(ring, position, other);
      if (gain <= 0 || moves > this.#movesLeft) continue;
      if (best === undefined || gain > best.gain || (gain === best.gain && moves < best.moves))
        best = { other, gain, moves };
    }
    return best;
  }

  /** The spacing penalty of `node` at `position`, cached for the current pass. */
  #penaltyAt(position: number, node: number): number {
    if (this.#cachedAt[node] !== this.#pass) {
      this.#cachedAt[node] = this.#pass;
      this.#penaltyOf[node] = this.#spacing.penaltyAt(this.#ring, position, node);
    }
    return this.#penaltyOf[node] ?? 0;
  }

  #penalty(position: number): number {
    return this.#spacing.penaltyAt(this.#ring, position, this.#ring[position] ?? FREE);
  }

  #moved(position: number): 0 | 1 {
    return this.#before[position] === FREE || this.#before[position] !== this.#ring[position] ? 1 : 0;
  }
}

function swap(ring: Int32Array, one: number, other: number): void {
  const kept = ring[one] ?? FREE;
  ring[one] = ring[other] ?? FREE;
  ring[other] = kept;
}
