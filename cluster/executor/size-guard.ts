/** Stops a batch before it has too many keys, or exhausts the memory of the process. */

import type { Failure } from '../failure.js';
import { ACCESSES_PER_MEMORY_CHECK, PAGE_BYTES_CHECKED, SHARED_KEYS_MAX, TRANSACTION_KEYS_MAX } from './limits.js';

export const TOO_MANY_KEYS: Failure = {
  code: 'Refused',
  reason: `a script or transaction may use at most ${TRANSACTION_KEYS_MAX} keys`,
};
export const NO_MEMORY_FOR_KEYS: Failure = {
  code: 'Refused',
  reason: "the keys and values of the script or transaction do not fit in this node's heap",
};
/** Unlike `NO_MEMORY_FOR_KEYS`, it never makes a transaction run without atomicity. */
export const NO_MEMORY_FOR_PAGES: Extract<Failure, { code: 'Refused' }> = {
  code: 'Refused',
  reason: "the elements that the script or transaction selects do not fit in this node's heap",
};

export class SizeGuard {
  /** The size of the values that the batch has read or written. They are outside the heap, but count against it. */
  valueBytes = 0;
  /**
   * The cost of the pages that commands have selected (`PAGE_COST_BYTES`). The size of the request does not bound it,
   * and rollback logs keep every version until the commit.
   */
  pageBytes = 0;
  #accesses = 0;
  /** `pageBytes` at the last check. It falls again when a run is rolled back. */
  #checkedBytes = 0;

  constructor(private readonly freeHeapBytes: () => number) {}

  /**
   * HOT PATH. Call it for each access to a key. Returns the reason why a batch of `keyCount` keys must stop, if any.
   */
  refusal(keyCount: number): Failure | undefined {
    if (
      this.pageBytes > PAGE_BYTES_CHECKED.from &&
      Math.abs(this.pageBytes - this.#checkedBytes) > PAGE_BYTES_CHECKED.every
    ) {
      if (this.pageBytes > this.freeHeapBytes()) return NO_MEMORY_FOR_PAGES;
      this.#checkedBytes = this.pageBytes;
    }
    if (keyCount <= SHARED_KEYS_MAX) return undefined;
    if (keyCount > TRANSACTION_KEYS_MAX) return TOO_MANY_KEYS;
    const isDue = this.#accesses++ % ACCESSES_PER_MEMORY_CHECK === 0;
    return isDue && this.valueBytes > this.freeHeapBytes() ? NO_MEMORY_FOR_KEYS : undefined;
  }
}
