/**
 * HOT PATH for large values. A pool of short-lived buffers. Leaving them to the garbage collector would trigger more
 * full collections.
 */

/** Smaller buffers are cheaper to allocate than to pool. */
export const POOLED_BYTES_MIN = 4 * 1024;
const BLOCK_BYTES_MAX = 8 * 1024 * 1024;
/** Maximum memory kept for reuse. */
const KEPT_BYTES_MAX = 32 * 1024 * 1024;
/** Number of size classes between consecutive powers of two. */
const STEPS = 4;

declare const spare: unique symbol;

/** An entire block from the pool. Slices lack this type, so they can't be released by mistake. */
export type PooledBlock = Buffer & { readonly [spare]: true };

export class BufferPool {
  /** Free blocks, indexed by `sizeClassOf`. */
  readonly #blocks: PooledBlock[][] = [];
  #keptBytes = 0;

  /** Returns an uninitialized block of at least `bytes` bytes. */
  acquire(bytes: number): PooledBlock {
    if (bytes > BLOCK_BYTES_MAX) return Buffer.allocUnsafeSlow(bytes) as PooledBlock;
    const size = Math.max(bytes, POOLED_BYTES_MIN);
    const block = this.#blocks[sizeClassOf(size)]?.pop();
    if (block === undefined) return Buffer.allocUnsafeSlow(lengthAt(sizeClassOf(size))) as PooledBlock;
    this.#keptBytes -= block.length;
    return block;
  }

  /** Returns a block to the pool. Neither the block nor any slice of it may be used afterwards. */
  release(block: PooledBlock): void {
    const { length } = block;
    if (length > BLOCK_BYTES_MAX) return;
    const sizeClass = sizeClassOf(length);
    if (this.#keptBytes + length > KEPT_BYTES_MAX && !this.#makeRoom(length, sizeClass)) return;
    this.#keptBytes += length;
    this.#blocks[sizeClass] ??= [];
    this.#blocks[sizeClass].push(block);
  }

  /**
   * Like `release`, for an entire buffer that may have been allocated elsewhere. It is kept only if its length matches
   * a size class.
   */
  adopt(memory: Buffer): void {
    if (memory.length >= POOLED_BYTES_MIN && lengthAt(sizeClassOf(memory.length)) === memory.length) {
      this.release(memory as PooledBlock);
    }
  }

  /** Drops blocks of other size classes. Otherwise a size that is no longer in demand could fill the pool for good. */
  #makeRoom(bytes: number, keptClass: number): boolean {
    for (let sizeClass = this.#blocks.length - 1; sizeClass >= 0; sizeClass--) {
      const blocks = sizeClass === keptClass ? undefined : this.#blocks[sizeClass];
      for (let block = blocks?.pop(); block !== undefined; block = blocks?.pop()) {
        this.#keptBytes -= block.length;
        if (this.#keptBytes + bytes <= KEPT_BYTES_MAX) return true;
      }
    }
    return false;
  }
}

/** The index of the shortest block length that is at least `bytes`. */
function sizeClassOf(bytes: number): number {
  const power = 31 - Math.clz32(bytes - 1);
  return power * STEPS + Math.ceil((bytes * STEPS) / 2 ** power) - STEPS;
}

function lengthAt(sizeClass: number): number {
  const above = ((sizeClass - 1) % STEPS) + 1;
  return 2 ** ((sizeClass - above) / STEPS) * (1 + above / STEPS);
}

/** The process-wide pool. */
export const bufferPool = new BufferPool();
