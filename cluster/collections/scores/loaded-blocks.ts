/** What one batch has loaded of a sorted set's committed order. Writes and rollbacks do not change it. Pure. */

import { binarySearch } from '../../bytes/binary-search.js';
import { GUESSES_MAX } from './limits.js';
import { type Block, type BlockQuery, countBelow, SCORE_BYTES } from './score-keys.js';

/** What a running command can load without I/O, and so without a rerun. */
interface InMemory {
  blocks(query: BlockQuery): readonly Block[] | undefined;
  /** Returns whether all these members are now loaded by name. */
  loadNamed(names: readonly string[]): boolean;
}

export class LoadedBlocks {
  /** Sorted by both bounds. Blocks may overlap, because the index can divide its keys differently between two reads. */
  readonly all: Block[] = [];
  /** The sorted, committed keys of the members that are loaded by name. Their loaded state overrides the blocks. */
  readonly overridden: string[] = [];
  /** The blocks without which the running command has guessed its reply. */
  readonly missed: BlockQuery[] = [];
  /** Names to load with the next missing one. */
  readonly neighbours: string[] = [];
  readonly #guesses = new Map<string, number>();
  /** The totals of the blocks that were added. */
  bytes = 0;
  keyCount = 0;

  /** `size` is the committed size of the set. */
  constructor(
    readonly size: number,
    readonly inMemory: InMemory,
  ) {}

  /** Adds those of the selected blocks that are cached. Returns whether any was new. */
  addCached(query: BlockQuery): boolean {
    let isNew = false;
    for (const block of this.inMemory.blocks(query) ?? []) isNew = this.add(block) || isNew;
    return isNew;
  }

  /** Returns whether the block was new. */
  add(block: Block): boolean {
    const { all } = this;
    if ((this.blockOf(block.from)?.to ?? '') >= block.to) return false;
    const start = binarySearch(all.length, (at) => all[at].from < block.from);
    all.splice(start, binarySearch(all.length, (at) => all[at].to <= block.to) - start, block);
    for (const { length } of block.keys) this.bytes += length;
    this.keyCount += block.keys.length;
    return true;
  }

  blockOf(key: string): Block | undefined {
    const { all } = this;
    const after = binarySearch(all.length, (at) => all[at].from <= key);
    return after > 0 && key < all[after - 1].to ? all[after - 1] : undefined;
  }

  /**
   * Whether a command may treat an unloaded member as absent. A script that removes what a block lists would otherwise
   * find the same member forever. It will probably go on with the member's neighbours.
   */
  mayGuess(name: string): boolean {
    const guesses = (this.#guesses.get(name) ?? 0) + 1;
    this.#guesses.set(name, guesses);
    if (guesses === GUESSES_MAX) {
      const block = this.all.find(({ keys }) => keys.some((key) => key.slice(SCORE_BYTES) === name));
      for (const key of block?.keys ?? []) this.neighbours.push(key.slice(SCORE_BYTES));
    }
    return guesses < GUESSES_MAX;
  }

  /** If one of these members is in a block at an end of the set, returns its rank and the direction away from that end. */
  findAtEnd(names: ReadonlySet<string>): { readonly rank: number; readonly isReverse: boolean } | undefined {
    // The batch may have removed that many already.
    const touched = this.overridden.length;
    for (const { rank, keys } of this.all) {
      const isReverse = rank > touched;
      if (isReverse && rank + keys.length + touched < this.size) continue;
      const at = keys.findIndex((key) => names.has(key.slice(SCORE_BYTES)));
      if (at >= 0) return { rank: rank + at, isReverse };
    }
    return undefined;
  }

  override(key: string): void {
    this.overridden.splice(countBelow(this.overridden, key), 0, key);
  }
}
