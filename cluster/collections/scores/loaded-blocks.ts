/** What one batch has loaded of a sorted set's committed order. Writes and rollbacks do not change it. Pure. */

import { binarySearch } from '../../bytes/binary-search.js';
import { type Block, type BlockQuery, countBelow } from './score-keys.js';

export class LoadedBlocks {
  /** Sorted by both bounds. Blocks may overlap, because the index can divide its keys differently between two reads. */
  readonly all: Block[] = [];
  /** The sorted, committed keys of the members that are loaded by name. Their loaded state overrides the blocks. */
  readonly overridden: string[] = [];
  /** The blocks without which the running command has guessed its reply. */
  readonly missed: BlockQuery[] = [];
  bytes = 0;

  /** `size` is the committed size of the set. */
  constructor(readonly size: number) {}

  add(block: Block): void {
    const { all } = this;
    if ((this.blockOf(block.from)?.to ?? '') >= block.to) return;
    const start = binarySearch(all.length, (at) => all[at].from < block.from);
    all.splice(start, binarySearch(all.length, (at) => all[at].to <= block.to) - start, block);
    for (const { length } of block.keys) this.bytes += length;
  }

  blockOf(key: string): Block | undefined {
    const { all } = this;
    const after = binarySearch(all.length, (at) => all[at].from <= key);
    return after > 0 && key < all[after - 1].to ? all[after - 1] : undefined;
  }

  override(key: string): void {
    this.overridden.splice(countBelow(this.overridden, key), 0, key);
  }
}
