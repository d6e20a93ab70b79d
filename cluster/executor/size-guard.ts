/** Stops a batch before it has too many keys, or exhausts the memory of the process. */

import type { Failure } from '../failure.js';
import { ACCESSES_PER_MEMORY_CHECK, ELEMENT_BYTES_CHECKED, SHARED_KEYS_MAX, TRANSACTION_KEYS_MAX } from './limits.js';

export const TOO_MANY_KEYS: Failure = {
  code: 'Refused',
  reason: `a script or transaction may use at most ${TRANSACTION_KEYS_MAX} keys`,
};
export const NO_MEMORY_FOR_KEYS: Failure = {
  code: 'Refused',
  reason: "the keys and values of the script or transaction do not fit in this node's heap",
};
/** Unlike `NO_MEMORY_FOR_KEYS`, it never makes a transaction run without atomicity. */
export const NO_MEMORY_FOR_WRITES: Failure = {
  code: 'Refused',
  reason: "the writes of the script or transaction do not fit in this node's heap",
};

export class SizeGuard {
  /** The size of the values that the batch has read or written. They are outside the heap, but count against it. */
  valueBytes = 0;
  /** The part of them that are written elements. Rollback logs keep every version until the commit. */
  elementBytes = 0;
  #accesses = 0;
  #nextCheckBytes: number = ELEMENT_BYTES_CHECKED.from;

  constructor(private readonly freeHeapBytes: () => number) {}

  /**
   * HOT PATH. Call it for each access to a key. Returns the reason why a batch of `keyCount` keys must stop, if any.
   */
  refusal(keyCount: number): Failure | undefined {
    if (this.elementBytes > this.#nextCheckBytes) {
      if (this.valueBytes > this.freeHeapBytes()) return NO_MEMORY_FOR_WRITES;
      this.#nextCheckBytes = this.elementBytes + ELEMENT_BYTES_CHECKED.every;
    }
    if (keyCount <= SHARED_KEYS_MAX) return undefined;
    if (keyCount > TRANSACTION_KEYS_MAX) return TOO_MANY_KEYS;
    const isDue = this.#accesses++ % ACCESSES_PER_MEMORY_CHECK === 0;
    return isDue && this.valueBytes > this.freeHeapBytes() ? NO_MEMORY_FOR_KEYS : undefined;
  }
}
