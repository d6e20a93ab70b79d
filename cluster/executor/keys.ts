import type { CommandRequest } from '../collections/key-command.js';
import type { LiveValue } from '../collections/live-value.js';
import type { Failure } from '../failure.js';
import type { ReadDone } from '../quorum/get.js';
import type { Address } from '../ring/address.js';
import type { Change } from '../updates/change.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { CollectionType, Element } from '../versioning/collection.js';
import type { Written } from '../versioning/encoded.js';
import type { VersionVector } from '../versioning/object.js';
import type { KeysExpected } from '../wire/messages.js';
import type { WantedKey } from './locked-key.js';

/**
 * The result of a put. `object` is what the coordinator holds now; its newest sibling is the written value. The bytes
 * are valid only during the call.
 */
export type WriteDone<T> = (state: T, failure: Failure | undefined, object: ObjectBytes | undefined) => void;

/** One of the rows that a client writes together. */
export interface ClientPut {
  readonly address: Address;
  /** As for `Keys.put`. */
  readonly context: VersionVector | undefined;
  readonly written: Written;
}

/**
 * The result of a change: whether it took effect, the newest value before it (or the answer of a change that computes), and what the key holds
 * afterwards.
 */
export type ModifyDone<T> = (
  state: T,
  failure: Failure | undefined,
  applied: boolean,
  previous: Buffer | undefined,
  object: ObjectBytes | undefined,
) => void;

export type PutsDone = (failure: Failure | undefined) => void;

/** For a command that only reads. It runs again if its lead goes away. Its answer may be long, and should hold up no others. */
export interface LongRead {
  /** It goes on with a read that is just being answered, and so comes before all that was asked since. */
  readonly isNext: boolean;
  /** Whether clients that ask in the same words may get one answer. */
  readonly isShared: boolean;
}

/** `answer` is valid during the call. */
export type CommandDone = (failure: Failure | undefined, answer: Buffer | undefined) => void;

/** A collection that a job has opened, for commands on several keys. */
export interface OpenKey {
  readonly live: LiveValue;
  /** When the key expires, in ms since 1970; 0: never. */
  readonly expiryMs: number;
  /** Writes elements of another collection of the same type as new ones. Only for a collection that the job has just created. */
  copy(elements: readonly Element[]): void;
  /** As `copy`, for elements with new names. They go straight to their rows, so their source must not change until the commit. */
  copyLater(elements: Iterable<Element>): void;
}

export type RunWithin = (within: Keys, end: () => void) => void;

/**
 * What commands ask of keys. A `Session` asks the cluster. A `Tx` has the keys of a transaction, answers at once, and
 * keeps all changes to itself until the transaction ends. So the same command works in both.
 */
export interface Keys {
  /**
   * In a transaction: the keys that it was asked for and has not taken. It goes on with assumptions for them, and runs again if one is wrong.
   * Undefined: this asks the cluster for any key.
   */
  readonly missing: readonly Address[] | undefined;
  /** In a transaction: whether it was asked for a key of which it can assume nothing. What runs here should end now, and runs again. */
  readonly isStuck: boolean;
  /** In a transaction: whether it has used an undeclared key that was locked at once, and so is not `missing`. */
  readonly usesUndeclared?: boolean;
  /** Only where keys are `missing`: what runs here ends early, and has to run again when they are taken. */
  givesUp(): void;
  /**
   * Whether nobody else waits for what runs here. If not, it should end at once: what it has done is undone, and it runs again alone. To be
   * asked by what takes long.
   */
  runsAlone(): boolean;
  /** In a transaction: returns what undoes all changes from now on. Undefined for whoever asks the cluster. */
  savepoint(): (() => void) | undefined;
  /** Is told the keys of several requests that arrived together. */
  readonly ahead: KeysExpected;
  /** The stored database that clients mean by `number` now. All operations use stored databases. */
  storedDatabase(number: number): number;
  /** The address of a key, whose bytes these are, in a stored database. */
  addressOf(db: number, key: Buffer): Address;
  /** Reads a key. `done` gets `state` back. It may be called during this call. */
  get<T>(address: Address, state: T, done: ReadDone<T>): void;
  /** Reads several keys, as `get` does one. `done` gets the index of each, in any order. */
  getTogether(addresses: readonly Address[], done: ReadDone<number>): void;
  /**
   * Writes a value (or a tombstone). `context`: what the writer has seen, so that it is superseded; undefined: all that
   * the coordinator has. `written.value` is copied before the call returns or must not change until `done`.
   */
  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void;
  /** Writes several rows, as `put` does one. `done` is called once all are written, with the first failure. */
  putTogether(rows: readonly ClientPut[], done: PutsDone): void;
  /** Reads a key and changes it, one change of a key at a time. */
  modify<T>(address: Address, change: Change, state: T, done: ModifyDone<T>): void;
  /** The newest writes of the elements of a large collection, by actor, as far as this node knows. A transaction knows all of its keys. */
  elementsSeen(address: Address): VersionVector;
  /** In a transaction: the type of the key's collection, if that is decoded and cannot expire. Otherwise the caller must read the key. */
  liveType?(address: Address): CollectionType | undefined;
  /** Whether the elements of the collection under the key are open somewhere. Commands that only read then run there too, by `command`. */
  isOpen(address: Address): boolean;
  /**
   * In a transaction: the collection under a key, if it is open here. `names`: the
   * caller looks only at these elements, and at how many there are. Undefined for whoever asks the cluster.
   */
  openKey(address: Address, names?: readonly string[]): OpenKey | undefined;
  /**
   * Runs a command of the server on a key. The request and the answer are bytes of the server's own.
   */
  command(address: Address, request: CommandRequest, done: CommandDone, read?: LongRead): void;
  /**
   * Runs an operation on several keys as one step: earlier changes of them by anybody have ended, and later ones wait.
   * `run` asks `within` for the keys, and calls `end`. What it has written then takes effect together. `done` hears why it
   * could not run, or why what it wrote may not have taken effect. `mayNeedMore`: it may use other keys too. Those of one client then run
   * one after the other.
   */
  transact(
    wanted: readonly WantedKey[],
    run: RunWithin,
    done: (failure: Failure | undefined) => void,
    mayNeedMore?: boolean,
  ): void;
}
