/** How callers and the replica report results of reads and writes to each other. */
import type { Failure } from '../../failure.js';
import type { ObjectBytes } from '../../versioning/codec.js';

/** What this replica must do before it acknowledges: nothing more (BUFFER), write to the log (LOG), or sync (FSYNC). */
export type Durability = 0 | 1 | 2;
export const BUFFER = 0;
export const LOG = 1;
export const FSYNC = 2;

/**
 * The results of `store` and `merge`: done, without a callback; `WriteWaiter.stored` will be called; or it will be
 * called with a failure, and nothing was changed.
 */
export const STORED = 0;
export const PENDING = 1;
export const REFUSED = 2;

export interface WriteWaiter {
  stored(failure: Failure | undefined): void;
}

export interface LoadWaiter {
  /** `object` is undefined if the key does not exist. The note may follow its bytes. Valid only in this turn. */
  loaded(failure: Failure | undefined, object: ObjectBytes | undefined): void;
}

export type StoreAnswer = typeof STORED | typeof PENDING | typeof REFUSED;

/** A write for a key that is being read from the store. */
export interface HeldWrite {
  readonly kind: 'store' | 'merge';
  readonly bytes: Buffer;
  readonly durability: Durability;
  readonly waiter: WriteWaiter;
}

/** An operation that waits for its key to be read from the store. They run in order. */
export type HeldOperation = { readonly kind: 'load'; readonly waiter: LoadWaiter } | HeldWrite;
