/** The interfaces between the request path and the background work on many-row collections. */

import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../version/codec.js';
import type { ManyRows } from './many-rows.js';

/** Implemented and described in `services/preloading/`. */
export interface Preloading {
  consider(rows: ManyRows): void;
  preload(address: Address): void;
  note(): void;
  isRestoring(address: Address): boolean;
  whenRestored(address: Address): Promise<void> | undefined;
  whenLoaded(address: Address): Promise<void> | undefined;
}

/** What the sweep needs of the executor. */
export interface SweepLocks {
  isStrict(owner: Address): boolean;
  /** The row of a strict key. Undefined: it is not in memory, or has expired without a deletion so far. */
  decidedRow(owner: Address): ObjectBytes | null | undefined;
  /** Runs `use` while the key is locked. Undefined: this node does not have all that is decided of a strict key. */
  withLock<T>(owner: Address, use: () => Promise<T>): Promise<{ readonly result: T } | undefined>;
  /** Whether jobs wait for the key's lock. */
  isAwaited(owner: Address): boolean;
  /** Deletes the key if its collection has no element left. */
  deleteIfEmpty(owner: Address): Promise<unknown>;
}
