/** HOT PATH. An LRU cache of the decoded blocks that commands have read, for all indexes of a node. Pure. */

import { CACHED_KEY_BYTES, ENTRY_BYTES } from './limits.js';

export interface CachedBlock {
  readonly keys: readonly string[];
  readonly bytes: number;
  /** Whether `keys` has all changes of the block. Otherwise it has some, which can be applied again. */
  isCurrent: boolean;
  idleSinceMs: number | undefined;
}

export class BlockCache {
  /** The approximate memory of the blocks. */
  bytes = 0;
  /** By id, the least recently used first. */
  readonly #blocks = new Map<number, CachedBlock>();
  #lastUsed: CachedBlock | undefined;

  constructor(private readonly bytesMax: () => number) {}

  /** Does not count as a use. */
  peek(id: number): CachedBlock | undefined {
    return this.#blocks.get(id);
  }

  /** Adds or replaces a block, as the most recently used. `keys` must be current. */
  put(id: number, keys: readonly string[]): void {
    const known = this.#blocks.get(id);
    if (known?.keys === keys && known === this.#lastUsed) return;
    const bytes = known?.keys === keys ? known.bytes : bytesOf(keys);
    this.delete(id);
    this.#lastUsed = { keys, bytes, isCurrent: true, idleSinceMs: undefined };
    this.#blocks.set(id, this.#lastUsed);
    this.bytes += bytes;
    this.#evict();
  }

  /** Returns whether the block was cached. */
  delete(id: number): boolean {
    this.bytes -= this.#blocks.get(id)?.bytes ?? 0;
    return this.#blocks.delete(id);
  }

  /** Called periodically. Drops the blocks that have been unused for `idleMs`. */
  prune(nowMs: number, idleMs: number): void {
    this.#lastUsed = undefined;
    for (const [id, block] of this.#blocks) {
      block.idleSinceMs ??= nowMs;
      if (nowMs - block.idleSinceMs > idleMs) this.delete(id);
    }
    this.#evict();
  }

  #evict(): void {
    const bytesMax = this.bytesMax();
    if (this.bytes <= bytesMax) return;
    for (const id of this.#blocks.keys()) {
      this.delete(id);
      if (this.bytes <= bytesMax) return;
    }
  }
}

function bytesOf(keys: readonly string[]): number {
  let bytes = ENTRY_BYTES;
  for (const { length } of keys) bytes += CACHED_KEY_BYTES + length;
  return bytes;
}
