import { SEARCH_MEMORY_BYTES_MAX } from '../limits.js';
import { SearchError } from '../search-error.js';
import { Setback } from './interruption.js';

/**
 * Bounds the memory of a node's searches. The oldest holder may exceed the shared limit, so that one of them always
 * finishes. Together they hold at most twice the limit.
 */
export class MemoryBudget {
  /** In the order of their first reservation. */
  readonly #held = new Map<object, number>();
  #total = 0;

  constructor(private readonly bytesMax = SEARCH_MEMORY_BYTES_MAX) {}

  heldBy(holder: object): number {
    return this.#held.get(holder) ?? 0;
  }

  /** Throws `SearchError` if the holder alone needs too much, and `Setback` if it must wait for others. */
  reserve(holder: object, bytes: number): void {
    const own = this.heldBy(holder) + bytes;
    if (own > this.bytesMax)
      throw new SearchError(`ERR the search needs more than ${this.bytesMax} bytes of memory: lower its LIMIT`);
    const total = this.#total + bytes;
    if (total > this.bytesMax && (total > 2 * this.bytesMax || this.#held.keys().next().value !== holder))
      throw new Setback();
    this.#held.set(holder, own);
    this.#total += bytes;
  }

  /** Counts the result of a search that has just ended, until `work` has written it. That must wait for no search. */
  async keep(bytes: number, work: () => Promise<void>): Promise<void> {
    this.#total += bytes;
    try {
      await work();
    } finally {
      this.#total -= bytes;
    }
  }

  /** Releases all but `keptBytes`. */
  release(holder: object, keptBytes = 0): void {
    const own = this.heldBy(holder);
    const kept = Math.min(own, keptBytes);
    this.#total -= own - kept;
    if (kept === 0) this.#held.delete(holder);
    else this.#held.set(holder, kept);
  }
}
