import type { CommandRequest } from '../collections/key-command.js';
import type { LiveValue } from '../collections/live-value.js';
import type { Failure } from '../failure.js';
import type { ReadDone } from '../quorum/get.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Update } from '../updates/update.js';
import type { ObjectBytes, Written } from '../versioning/codec.js';
import type { CollectionType, Element } from '../versioning/collection.js';
import type { VersionVector } from '../versioning/object.js';
import type { KeyPrefetcher } from '../wire/messages.js';
import type { WantedKey } from './locked-key.js';

/**
 * The result of a put. `object` is what the coordinator holds now; its newest sibling is the written value. The bytes
 * are valid only during the call.
 */
export type WriteDone<T> = (state: T, failure: Failure | undefined, object: ObjectBytes | undefined) => void;

/** One row of a multi-key write. */
export interface ClientPut {
  readonly address: Address;
  /** See `Keys.put`. */
  readonly context: VersionVector | undefined;
  readonly written: Written;
}

/**
 * Receives the result of an update: whether it was applied, the previous value (or the computed result, for updates
 * that compute one), and the key's new object.
 */
export type ModifyDone<T> = (
  state: T,
  failure: Failure | undefined,
  applied: boolean,
  previous: Buffer | undefined,
  object: ObjectBytes | undefined,
) => void;

export type PutsDone = (failure: Failure | undefined) => void;

/**
 * Options for a read-only command, which is retried if its leader fails. Its reply may be large and should not delay
 * other replies.
 */
export interface LargeRead {
  /** Whether this continues a read whose reply is in progress. If so, it goes ahead of all later requests. */
  readonly isContinuation: boolean;
  /** Whether identical requests from several clients may share one reply. */
  readonly isShared: boolean;
}

/** `reply` is valid only during the call. */
export type CommandDone = (failure: Failure | undefined, reply: Buffer | undefined) => void;

/** A collection that a job has opened, for commands on several keys. */
export interface OpenKey {
  readonly live: LiveValue;
  /** When the key expires, in ms since 1970; 0: never. */
  readonly expiryMs: number;
  /**
   * Adds elements from another collection of the same type as new writes. Only for a collection that the job has just
   * created.
   */
  copy(elements: readonly Element[]): void;
  /**
   * Like `copy`, for names that are not in the collection yet. The elements are written straight to rows at commit, so
   * their source must not change until then.
   */
  copyLater(elements: Iterable<Element>): void;
}

/** A program that can be forwarded to the leader of its keys. */
export interface ForwardableProgram {
  /** Whether its commands need not be atomic. If the leader does not run it, they then run without locks. */
  readonly isSeparable?: boolean;
  /** If so, it is forwarded only to a host (`job-hosts.ts`). */
  readonly spansLeaders: boolean;
  /** True after `markUnsuitable`. */
  readonly isUnsuited: boolean;
  /** True once `acceptReply` has succeeded. Earlier runs at this node must then have no effect. */
  readonly hasRunElsewhere: boolean;
  encode(leader: NodeId): Buffer;
  /** Receives the reply and side effects of the committed run. Returns false if they are malformed. */
  acceptReply(reply: Buffer): boolean;
  markUnsuitable(): void;
  /** It will share a batch at its origin, which costs less than separate commands. It stays separable only if it must. */
  keepWhole?(): void;
}

/** A key that a transaction has written. `before` is its committed object. */
export interface WrittenKey {
  readonly address: Address;
  readonly before: ObjectBytes | undefined;
}

export type TransactionBody = (tx: Keys, end: () => void) => void;

/**
 * The interface through which commands access keys. `Session` implements it with cluster requests. `Tx` implements it
 * synchronously on a transaction's locked keys, and buffers writes until the commit. The same command code works with
 * both.
 */
export interface Keys {
  /**
   * The keys that a transaction has accessed without a lock. It continues with assumed values, and reruns if one was
   * wrong. Undefined outside a transaction.
   */
  readonly missing: readonly Address[] | undefined;
  /**
   * Whether a transaction has accessed a key whose value cannot be assumed. The caller should stop now, and will be
   * rerun.
   */
  readonly isStuck: boolean;
  /**
   * Ends this run early. It is rerun once the `missing` keys are locked. If there are none, it rolls back with
   * `failure`.
   */
  abortRun(failure?: Failure): void;
  /**
   * Long-running work must call this. Returns true if no other job waits for it. Otherwise the caller should stop
   * immediately: it is rolled back and rerun in a batch of its own.
   */
  requireOwnBatch(): boolean;
  /**
   * In a transaction: ends this run, which is rolled back. The job keeps its place in its client's order, and reruns
   * after `fetch`, during which it holds no locks. `fetch` must not reject, and may be skipped. With `finishesRun`, the
   * run first continues to its end, so that one `fetch` can get all that it lacks.
   */
  rerunAfter?(fetch: () => Promise<unknown>, finishesRun?: boolean): void;
  /** In a transaction: an object that is the same in all runs of its job. */
  readonly runsOf?: object | undefined;
  /** Whether a script that finds a key or elements missing in its next command should use `fetchMissing`. */
  readonly mayWait?: boolean;
  /**
   * Locks and loads what the last command lacked, so that it can be repeated within this run. It must have been rolled
   * back, and the job must have its own batch. Resolves to false if the run must end instead. Never rejects.
   */
  fetchMissing?(): Promise<boolean>;
  /** How much longer than its time limit a script may run, because of its number of keys and its waits for them. */
  readonly graceMs?: number;
  /** Returns a function that rolls back all later changes. Returns undefined outside a transaction. */
  savepoint(): (() => void) | undefined;
  /** Prefetches the keys of requests that arrived together. */
  readonly prefetcher: KeyPrefetcher;
  /** The wall-clock time in ms that decides which values have expired. It is constant during a run of a transaction. */
  nowMs(): number;
  /**
   * Maps a client's database number to its stored database, which all other methods take. The mapping is constant
   * during a run of a transaction.
   */
  storedDatabase(number: number): number;
  /** Returns the address of `key` in the stored database `db`. */
  addressOf(db: number, key: Buffer): Address;
  /** Reads a key. `done` receives `state`, and may be called synchronously. */
  get<T>(address: Address, state: T, done: ReadDone<T>): void;
  /** Like `get` for several keys. `done` is called with each key's index, in any order. */
  getMany(addresses: readonly Address[], done: ReadDone<number>): void;
  /**
   * Writes a value or a tombstone. The write supersedes the versions in `context` or, if that is undefined, all
   * versions on the coordinator. `written.value` is either copied before the call returns or must not change until
   * `done`.
   */
  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void;
  /** Like `put` for several rows. `done` is called once, after all writes, with the first failure. */
  putMany(rows: readonly ClientPut[], done: PutsDone): void;
  /** Runs a read-modify-write. Updates of the same key are serialized. */
  modify<T>(address: Address, change: Update, state: T, done: ModifyDone<T>): void;
  /** In a transaction: a write command has found nothing to change in this key. It still needs a write quorum. */
  leaveUnchanged?(address: Address): void;
  /**
   * Returns the clock of a large collection's element rows, as far as this node knows it. In a transaction it is
   * complete.
   */
  elementsClock(address: Address): VersionVector;
  /**
   * In a transaction: the type of the key's collection, if that is decoded and cannot expire. Otherwise the caller must
   * read the key.
   */
  liveType?(address: Address): CollectionType | undefined;
  /** In a transaction: the keys that may have uncommitted writes. */
  writtenKeys?(): readonly WrittenKey[];
  /**
   * Whether the key's collection is already decoded or is stored in many rows. If so, read-only commands should use
   * `command` instead of `get`.
   */
  isOpen(address: Address): boolean;
  /**
   * Returns the key's collection if the transaction has it loaded. With `names`, the caller may use only those elements
   * and the size. Returns undefined outside a transaction.
   */
  openKey(address: Address, names?: readonly string[]): OpenKey | undefined;
  /** Runs a server command on a key. The request and reply bytes are opaque to the cluster layer. */
  command(address: Address, request: CommandRequest, done: CommandDone, read?: LargeRead): void;
  /**
   * Runs a multi-key operation atomically: earlier updates of the keys finish first, and later ones wait. `run`
   * accesses the keys through `tx` and then calls `end`, after which its writes commit together. `done` receives a
   * failure if the operation could not run or may not have taken effect. `mayNeedMore` allows undeclared keys; a
   * client's operations with this flag run in sequence. With `portable`, the operation may run at the leader of its
   * keys instead of `run`.
   */
  transact(
    wanted: readonly WantedKey[],
    run: TransactionBody,
    done: (failure: Failure | undefined) => void,
    mayNeedMore?: boolean,
    portable?: ForwardableProgram,
  ): void;
}
