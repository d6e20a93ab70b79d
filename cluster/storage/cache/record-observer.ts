import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';

/** A key, with a field in which the observer can keep its hash. */
export interface ObservedKey extends Pick<Address, 'partition' | 'db' | 'key'> {
  /** A hash of `db` and `key`, as a small integer. 0: not computed yet. */
  keyHash: number;
}

/**
 * Observes all records of a replica, including tombstones. Each partition starts with a scan of its existing records:
 * `begin`, `found` for each, then `complete`. From `begin` on, every change is also reported synchronously.
 */
export interface RecordObserver {
  /** Starts observing the partition. Discard anything reported for it earlier. */
  begin(partition: Partition): void;
  /**
   * Reports a record that existed at `begin`, valid only during the call. Later changes to it are reported separately.
   */
  found(address: Address, record: Buffer): void;
  /** All existing records of the partition have been reported. */
  complete(partition: Partition): void;
  /** Stops reporting until the next `begin`. The records reported so far are incomplete. */
  suspend(partition: Partition): void;
  /**
   * HOT PATH. Prefetches the memory that `changed` will update for the key. Returns a value read from it (see
   * `EntryTable.prefetch`).
   */
  near(key: ObservedKey): number;
  /**
   * HOT PATH. The `versionFingerprint` of the key's record has changed from `before` to `after`, as signed integers. 0:
   * the key did not exist, or is removed.
   */
  changed(key: ObservedKey, before: number, after: number): void;
}

/**
 * HOT PATH. Called with each `RecordObserver.changed`, in the middle of the write. It may keep only the row's address,
 * and must not use the replica. `record` is the new one, or undefined if the row is removed.
 */
export type ChangeListener = (
  row: Pick<Address, 'db'> & { readonly address: Address },
  record: Buffer | undefined,
) => void;

export const UNOBSERVED: RecordObserver = {
  begin: () => undefined,
  found: () => undefined,
  complete: () => undefined,
  suspend: () => undefined,
  near: () => 0,
  changed: () => undefined,
};
