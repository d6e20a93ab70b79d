/** What requests need of [strict keyspaces](../strict/README.md). All that is asked of a strict key is a transaction, but for some reads. */
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import type { RowsToWrite } from '../quorum/row-put.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { Written } from '../versioning/encoded.js';
import type { Slot } from './slot.js';

/** null: nothing is there. Undefined: it has to be read by a transaction. */
export type QuickDone = (object: ObjectBytes | null | undefined) => void;

/** Strict keys that a lead gives to a transaction. */
export interface KeysGiven {
  /** For `StrictTransaction.took`. */
  readonly terms: Buffer;
  /** Whether databases were flushed or swapped since. */
  isFlushed(): boolean;
  /** The lead lets the keys go without knowing what the transaction has written, or may yet write. */
  isLost(): void;
}

export interface StrictTransaction {
  /** A lead has given keys. False: they do not go with those before, and it has to begin anew. */
  took(lead: Target, terms: Buffer | undefined): boolean;
  /** The write that resolves the key's siblings, or deletes it after its expiry. Undefined: none is needed. */
  tidied(slot: Slot): Written | undefined;
  /** For a large collection that it puts under this key. */
  rowsAhead(owner: Address): RowsToWrite;
  /** Has the rows decided, and gives the keys back. Unless the failure says so, nothing was written. Never rejects. */
  commit(leads: readonly Target[], rows: readonly FinalRow[]): Promise<Failure | undefined>;
}

export interface StrictKeys {
  /** HOT PATH. Whether any key is strict. */
  readonly isOn: boolean;
  /** HOT PATH. Whether the row is of a strict key, or of one that is becoming so. */
  covers(address: Address): boolean;
  /** Why a transaction can't have a key now. */
  hindrance(address: Address): Failure | undefined;
  /** Waits a moment for a hindrance to end. False: it has waited long enough since then (monotonic). */
  waits(address: Address, sinceUs: number): Promise<boolean>;
  /** Reads a key at the end of this turn, if it can. Until then `withdraw` ends that, and returns true. `done` is called later. */
  read(address: Address, done: QuickDone): { withdraw(): boolean } | undefined;
  /** For the transaction of this node with that id. `unlock` releases its locks at a leader. */
  begin(id: number, unlock: (lead: Target, isUnsure: boolean) => void): StrictTransaction;
  /** At the lead, which has their turns: has the own replica hold all that is decided of these keys. Undefined: it is not the lead. */
  give(addresses: readonly Address[]): Promise<KeysGiven | Failure | undefined>;
  /** Runs a transaction on the key that changes nothing. Resolves to whether it has ended well. */
  touch(address: Address): Promise<boolean>;
  /** Whether this node has an epoch for the key, and no earlier vote on it is open. */
  leads(address: Address): boolean;
}

/** A node that has not heard yet that a key is strict has asked for it the other way. */
export const IS_STRICT: Failure = { code: 'Overloaded', reason: 'the keyspace has just become strict' };
