import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';

/** A key, with a field in which the observer can keep its hash. */
export interface ObservedKey extends Pick<Address, 'partition' | 'db' | 'key'> {
  /** A hash of `db` and `key`, as a small integer. 0: not computed yet. */
  keyHash: number;
}

/**
 * Is told all records of a replica, including tombstones. For each partition this starts with the existing ones:
 * `begin`, `found` for each, `complete`. From `begin` on it is also told every change, during the call that makes it.
 */
export interface RecordObserver {
  /** The records of the partition are told from now on. Earlier ones no longer count. */
  begin(partition: Partition): void;
  /**
   * A record that existed at `begin`, valid only during the call. It may have changed since; then the change was told
   * too.
   */
  found(address: Address, record: Buffer): void;
  /** All existing records have been told. */
  complete(partition: Partition): void;
  /** No more records are told for now, and those since `begin` are incomplete. Another `begin` follows. */
  suspend(partition: Partition): void;
  /**
   * HOT PATH. Prefetches what `changed` will change for the key. Returns a value that depends on it: see
   * `EntryTable.bringNear`.
   */
  near(key: ObservedKey): number;
  /**
   * HOT PATH. The `versionFingerprint` of the key's record has changed from `before` to `after`, as signed integers. 0:
   * the key did not exist, or is removed.
   */
  changed(key: ObservedKey, before: number, after: number): void;
}

export const UNOBSERVED: RecordObserver = {
  begin: () => undefined,
  found: () => undefined,
  complete: () => undefined,
  suspend: () => undefined,
  near: () => 0,
  changed: () => undefined,
};
