/**
 * The request path's interface to [strict keyspaces](../strict/README.md). Every operation on a strict key runs as a
 * transaction, except for some reads.
 */
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import type { RowsToWrite } from '../quorum/row-put.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes, Written } from '../versioning/codec.js';
import type { Slot } from './slot.js';

/** `object` is null if the key is missing, or undefined if it must be read in a transaction. It is live at `nowMs`. */
export type FastReadDone = (object: ObjectBytes | null | undefined, nowMs: number) => void;

/** A leader's grant of strict keys to a transaction. */
export interface StrictGrant {
  /** The encoded epoch configuration, for `StrictTransaction.addGrant`. */
  readonly epochConfig: Buffer;
  /** Whether a database was flushed or swapped after the grant. */
  isFlushed(): boolean;
  /** Called when the leader unlocks the keys without knowing what the transaction wrote or may still write. */
  markLost(): void;
}

export interface StrictTransaction {
  /**
   * Records a leader's grant. Returns false if it conflicts with earlier grants, in which case the transaction must
   * restart.
   */
  addGrant(leader: Target, epochConfig: Buffer | undefined): boolean;
  /** Returns the write that resolves the key's siblings or deletes it after expiry, or undefined if none is needed. */
  normalizingWrite(slot: Slot): Written | undefined;
  /** Returns a writer for the rows of a large collection that the transaction creates under this key. */
  stagedRows(owner: Address): RowsToWrite;
  /**
   * Commits the rows by majority vote and unlocks the keys. After a failure nothing was written, unless the failure
   * says otherwise. Never rejects.
   */
  commit(leaders: readonly Target[], rows: readonly FinalRow[]): Promise<Failure | undefined>;
}

export interface StrictKeys {
  /** HOT PATH. Whether any key is strict. */
  readonly isOn: boolean;
  /** HOT PATH. Whether the row belongs to a key that is strict or becoming strict. */
  covers(address: Address): boolean;
  /** Returns the reason why a transaction can't lock the key now, if any. */
  blocker(address: Address): Failure | undefined;
  /**
   * Waits briefly for the key to become available. Resolves to false once the wait that began at `sinceUs` (monotonic)
   * has timed out.
   */
  waits(address: Address, sinceUs: number): Promise<boolean>;
  /**
   * Schedules a read for the end of this tick, if possible. Until then, `withdraw` cancels it and returns true. `done`
   * is never called synchronously.
   */
  read(address: Address, done: FastReadDone): { withdraw(): boolean } | undefined;
  /** Starts the strict part of this node's transaction `id`. `unlock` releases its locks at a leader. */
  begin(id: number, unlock: (leader: Target, mayLackRows: boolean) => void): StrictTransaction;
  /**
   * Called on the leader with the keys locked. Ensures that the local replica has all their committed writes. Resolves
   * to undefined if this node is not the leader.
   */
  grant(addresses: readonly Address[]): Promise<StrictGrant | Failure | undefined>;
  /** Runs a no-op transaction on the key. Resolves to whether it succeeded. */
  touch(address: Address): Promise<boolean>;
  /** Whether this node holds an epoch for the key, and no earlier prepared write on it is unresolved. */
  isLeader(address: Address): boolean;
}

/** The requester does not know yet that the key is strict, and sent a non-strict request. */
export const IS_STRICT: Failure = { code: 'Overloaded', reason: 'the keyspace has just become strict' };
