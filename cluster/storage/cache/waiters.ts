/** Callback and result types for reads and writes on the local replica. */
import type { Failure } from '../../failure.js';
import type { ObjectBytes } from '../../versioning/codec.js';

/** What this replica must do before it acknowledges: nothing more (BUFFER), write to the log (LOG), or sync (FSYNC). */
export type Durability = 0 | 1 | 2;
export const BUFFER = 0;
export const LOG = 1;
export const FSYNC = 2;

/**
 * Results of `store` and `merge`. STORED: finished, with no callback. PENDING: `WriteWaiter.stored` will be called.
 * REFUSED: nothing changed, and the callback will get a failure.
 */
export const STORED = 0;
export const PENDING = 1;
export const REFUSED = 2;

export interface WriteWaiter {
  stored(failure: Failure | undefined): void;
}

export interface LoadWaiter {
  /**
   * `object` is undefined if the key does not exist. It may include the record trailer, and is valid only in this tick.
   */
  loaded(failure: Failure | undefined, object: ObjectBytes | undefined): void;
}

export type StoreResult = typeof STORED | typeof PENDING | typeof REFUSED;

/** A write for a key that is being read from the store. */
export interface HeldWrite {
  readonly kind: 'store' | 'merge';
  readonly bytes: Buffer;
  readonly durability: Durability;
  readonly waiter: WriteWaiter;
}

/** An operation that waits for its key to be read from the store. They run in order. */
export type HeldOperation = { readonly kind: 'load'; readonly waiter: LoadWaiter } | HeldWrite;
