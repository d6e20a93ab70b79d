/**
 * HOT PATH of long values. Reuses memory that is needed only for a moment. If it became garbage, V8 would have to look
 * at every object in the node's memory more often.
 */

/** Allocating a shorter piece costs less than keeping it. */
export const SPARE_BYTES_MIN = 4 * 1024;
const BLOCK_BYTES_MAX = 8 * 1024 * 1024;
/** Most memory that is kept for reuse. */
const KEPT_BYTES_MAX = 32 * 1024 * 1024;
/** Number of block lengths between one power of two and the next. */
const STEPS = 4;

declare const spare: unique symbol;

/** A whole block of spare memory. A slice does not have this type, so it can't be given back by mistake. */
export type SpareBlock = Buffer & { readonly [spare]: true };

export class SpareMemory {
  /** Blocks by length: see `rankOf`. */
  readonly #blocks: SpareBlock[][] = [];
  #keptBytes = 0;

  /** Memory for at least this many bytes. It may contain anything. */
  take(bytes: number): SpareBlock {
    if (bytes > BLOCK_BYTES_MAX) return Buffer.allocUnsafeSlow(bytes) as SpareBlock;
    const least = Math.max(bytes, SPARE_BYTES_MIN);
    const block = this.#blocks[rankOf(least)]?.pop();
    if (block === undefined) return Buffer.allocUnsafeSlow(lengthAt(rankOf(least))) as SpareBlock;
    this.#keptBytes -= block.length;
    return block;
  }

  /** Gives a block back. Nobody may use it, or a slice of it, any more. */
  give(block: SpareBlock): void {
    const { length } = block;
    if (length > BLOCK_BYTES_MAX || this.#keptBytes + length > KEPT_BYTES_MAX) return;
    this.#keptBytes += length;
    const rank = rankOf(length);
    this.#blocks[rank] ??= [];
    this.#blocks[rank].push(block);
  }

  /** As `give`, for whole memory that may come from elsewhere. It is kept if it is as long as a block. */
  adopt(memory: Buffer): void {
    if (memory.length >= SPARE_BYTES_MIN && lengthAt(rankOf(memory.length)) === memory.length) {
      this.give(memory as SpareBlock);
    }
  }
}

/** The index of the shortest block length that is at least `bytes`. */
function rankOf(bytes: number): number {
  const power = 31 - Math.clz32(bytes - 1);
  return power * STEPS + Math.ceil((bytes * STEPS) / 2 ** power) - STEPS;
}

function lengthAt(rank: number): number {
  const above = ((rank - 1) % STEPS) + 1;
  return 2 ** ((rank - above) / STEPS) * (1 + above / STEPS);
}

/** The spare memory of the process. */
export const spareMemory = new SpareMemory();
