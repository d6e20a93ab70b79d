/**
 * Copies a cluster to Redis and then follows its changes, until a connection is lost. A notification only names a key,
 * whose current value is then copied, so the order and number of notifications don't matter.
 *
 * ```
 *   names of written keys ─────┐
 *   a full pass over the keys ─┴─> KeyQueue ─> read the key ─> write it, or delete it
 * ```
 */
import { setMaxListeners } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import type { IndexArguments } from '../../datatypes/rdb/index-aux.js';
import type { CommandClient } from '../import-export/export-keys.js';
import { type CopyState, isPseudoKey, keyOf, LIBRARIES, splitKey } from './copy-state.js';
import { Refused } from './errors.js';
import { IndexCopy, type IndexTarget } from './index-copy.js';
import { KeyQueue } from './key-queue.js';
import { BACKLOG_KEYS_MAX, KEYS_IN_FLIGHT_MAX, RETRY_REFUSED_MS, ROUND_PAUSE_MS, SCANNED_KEYS_MAX } from './limits.js';
import { firstFieldExpiryMs, readKey, type SentValue } from './read-value.js';

const POLL_MS = 10;

/** The Cartwheel cluster being copied. */
export interface CopySource {
  /** Resolves when `changed` was called for every write that was acknowledged before this call. */
  barrier(): Promise<void>;
  /** The approximate number of keys in each database. */
  sizes(): Promise<readonly number[]>;
  /** The reply to `FUNCTION DUMP`. */
  libraries(): Promise<Buffer>;
  /** The definitions of the search indexes, or the reason why the user may not read them. */
  indexes(): Promise<readonly IndexArguments[] | Error>;
  /** Yields all keys of a database, possibly with duplicates. */
  names(db: number): AsyncIterable<readonly Buffer[]>;
  /** A client that has selected this database. */
  database(db: number): Promise<CommandClient>;
}

/** The destination Redis. Methods reject with `Refused` if the failure affects only one key or the libraries. */
export interface CopyTarget extends IndexTarget {
  /** The newest RDB version that the target is known to support. */
  readonly rdbVersion: number;
  /** Whether the target expires hash fields itself. */
  readonly expiresFields: boolean;
  /** Rejects unless the target is alive and has kept everything written to it. */
  confirm(): Promise<void>;
  /** Yields all keys of the target. Rejects if it can't be scanned, in which case the copy must start over. */
  keys(): AsyncIterable<{ readonly db: number; readonly names: readonly Buffer[] }>;
  writeLibraries(payload: Buffer): Promise<void>;
  /** Writes a key. Resolves to a description of anything the target could not store. */
  write(db: number, name: Buffer, value: SentValue): Promise<string | undefined>;
  remove(db: number, name: Buffer): Promise<void>;
}

export class CopySession {
  /**
   * The target has all writes from before this time (`performance.now()`), except the differences listed in
   * `CopyState`.
   */
  confirmedMs = Number.NEGATIVE_INFINITY;
  /** The side that the current round is waiting for. */
  waitsFor: 'the cluster' | 'the target' = 'the cluster';
  readonly #source: CopySource;
  readonly #target: CopyTarget;
  readonly #state: CopyState;
  readonly #indexes: IndexCopy;
  readonly #queue = new KeyQueue();
  readonly #closer = new AbortController();
  /** Databases that have had keys. A notification names no database, so the key is copied in each of these. */
  readonly #databases: Set<number>;
  /** Databases that need a full scan. */
  readonly #stale = new Set<number>();
  /** Whether the target may have keys that the cluster has deleted without a notification. */
  #needsPruning = false;
  /** When the next field of each hash expires (ms since 1970). The cluster sends no notification for that. */
  readonly #fieldExpiries = new Map<string, number>();
  #libraries: Buffer | undefined;
  #retriedMs = performance.now();
  #wantsAudit = false;

  /** `copied` lists the databases already copied to the target, which only need incremental updates. */
  constructor(source: CopySource, target: CopyTarget, state: CopyState, copied: readonly number[] = []) {
    this.#source = source;
    this.#target = target;
    this.#state = state;
    this.#indexes = new IndexCopy(target, state);
    this.#databases = new Set(copied);
    setMaxListeners(0, this.#closer.signal);
  }

  /** Keys that are queued or in flight, and how long the oldest has waited. */
  get lag(): { readonly keys: number; readonly ms: number } {
    return { keys: this.#queue.size, ms: Math.max(0, performance.now() - this.#queue.sinceMs) };
  }

  /**
   * Queues the keys with these latin1 names in every database. Undefined means that any key may have changed, and
   * schedules a full pass.
   */
  changed(names: readonly string[] | undefined): void {
    if (names === undefined || this.#queue.size > BACKLOG_KEYS_MAX) {
      this.#queue.clear();
      for (const db of this.#databases) this.#stale.add(db);
      this.#needsPruning = true;
      this.#state.isComplete = false;
      return;
    }
    const nowMs = performance.now();
    for (const db of this.#databases) {
      for (const name of names) this.#queue.add(keyOf(db, name), nowMs);
    }
  }

  /** Queues these keys, and resolves when the queue has capacity for more. */
  async enqueue(db: number, names: readonly Buffer[]): Promise<void> {
    this.#state.progressMs = performance.now();
    for (const name of names) this.#queue.add(keyOf(db, name.toString('latin1')), performance.now());
    while (this.#queue.size > SCANNED_KEYS_MAX) await this.#pause(POLL_MS);
  }

  /** Copies until it fails or is closed. */
  async run(): Promise<never> {
    const workers = Array.from({ length: KEYS_IN_FLIGHT_MAX }, () => this.#work());
    try {
      await Promise.race([...workers, this.#runRounds()]);
      throw new Error('the copy was closed');
    } finally {
      this.close();
    }
  }

  /**
   * Retries rejected keys, scans databases that seemed empty, and resolves once all earlier writes are copied. Requires
   * `run` to be active.
   */
  async finish(): Promise<void> {
    const calledMs = performance.now();
    this.#wantsAudit = true;
    while (this.confirmedMs <= calledMs) await this.#pause(POLL_MS);
  }

  close(): void {
    this.#queue.close();
    this.#closer.abort();
  }

  async #runRounds(): Promise<never> {
    for (;;) {
      await this.#round();
      const untilMs = performance.now() + ROUND_PAUSE_MS;
      do await this.#pause(ROUND_PAUSE_MS / 10);
      while (performance.now() < untilMs && !this.#wantsAudit);
    }
  }

  /** Runs a barrier on the source, copies all writes that preceded it, then confirms that the target has kept them. */
  async #round(): Promise<void> {
    const beganMs = performance.now();
    const audits = this.#wantsAudit;
    this.#wantsAudit = false;
    this.waitsFor = 'the cluster';
    await this.#source.barrier();
    await this.#findDatabases(audits);
    if (audits || beganMs - this.#retriedMs > RETRY_REFUSED_MS) await this.#retryRefused();
    await this.#queueExpiredFields();
    await this.#copyLibraries();
    await this.#indexes.update(await this.#source.indexes());
    if (this.#needsPass) await this.#fullPass();
    await this.#drain();
    this.waitsFor = 'the target';
    await this.#target.confirm();
    this.waitsFor = 'the cluster';
    this.#state.progressMs = performance.now();
    this.#state.isComplete = !this.#needsPass;
    if (this.#state.isComplete) this.confirmedMs = beganMs;
    else this.#wantsAudit ||= audits;
  }

  get #needsPass(): boolean {
    return this.#stale.size > 0 || this.#needsPruning;
  }

  /** Finds databases that have gained keys. With `scans`, also scans those of size 0, because sizes are estimates. */
  async #findDatabases(scans: boolean): Promise<void> {
    const sizes = await this.#source.sizes();
    this.#state.total = sizes.reduce((sum, size) => sum + size, 0);
    for (const [db, size] of sizes.entries()) {
      if (this.#databases.has(db)) continue;
      if (size === 0 && !(scans && (await this.#hasKeys(db)))) continue;
      this.#databases.add(db);
      this.#stale.add(db);
    }
  }

  async #hasKeys(db: number): Promise<boolean> {
    for await (const names of this.#source.names(db)) if (names.length > 0) return true;
    return false;
  }

  async #retryRefused(): Promise<void> {
    if (this.#state.refused.has(LIBRARIES)) this.#libraries = undefined;
    this.#indexes.retryRefused();
    await this.#enqueueKeys([...this.#state.refused.keys()]);
    this.#retriedMs = performance.now();
  }

  async #queueExpiredFields(): Promise<void> {
    const nowMs = Date.now();
    const expired: string[] = [];
    for (const [key, expiryMs] of this.#fieldExpiries) if (expiryMs <= nowMs) expired.push(key);
    await this.#enqueueKeys(expired);
  }

  async #enqueueKeys(keys: readonly string[]): Promise<void> {
    for (const key of keys) {
      const { db, name } = splitKey(key);
      if (!isPseudoKey(key)) await this.enqueue(db, [name]);
    }
  }

  async #fullPass(): Promise<void> {
    this.#state.isComplete = false;
    this.#state.passes++;
    this.#state.scanned = 0;
    const databases = [...this.#stale];
    this.#stale.clear();
    const prunes = this.#needsPruning;
    this.#needsPruning = false;
    if (prunes) await this.#prune();
    for (const db of databases) {
      for await (const names of this.#source.names(db)) {
        await this.enqueue(db, names);
        this.#state.scanned += names.length;
      }
    }
  }

  /** Queues the target's keys that no longer exist in the cluster, and all keys with a recorded difference. */
  async #prune(): Promise<void> {
    // Drain first: a key read before a flush must reach the target before this scan, or it would never be deleted
    // there.
    await this.#drain();
    for await (const { db, names } of this.#target.keys()) {
      const client = await this.#source.database(db);
      const found = await Promise.all(names.map((name) => client.call('EXISTS', name)));
      await this.enqueue(
        db,
        names.filter((_, at) => found[at] !== 1),
      );
    }
    const { refused, inexact, withSiblings } = this.#state;
    await this.#enqueueKeys([...refused.keys(), ...inexact.keys(), ...withSiblings]);
  }

  /** Waits for the keys that are queued now. */
  async #drain(): Promise<void> {
    const nowMs = performance.now();
    while (this.#queue.sinceMs <= nowMs) await this.#pause(POLL_MS);
  }

  #pause(ms: number): Promise<void> {
    return setTimeout(ms, undefined, { signal: this.#closer.signal });
  }

  async #copyLibraries(): Promise<void> {
    const libraries = await this.#source.libraries();
    if (this.#libraries?.equals(libraries) === true) return;
    this.#libraries = libraries;
    await this.#recordRefusal(LIBRARIES, () => this.#target.writeLibraries(libraries));
  }

  async #work(): Promise<void> {
    for (let key = await this.#queue.take(); key !== undefined; key = await this.#queue.take()) {
      await this.#recordRefusal(key, () => this.#copy(key));
      this.#queue.complete(key);
      this.#state.progressMs = performance.now();
    }
  }

  async #copy(key: string): Promise<void> {
    const state = this.#state;
    const { db, name } = splitKey(key);
    const value = await readKey(await this.#source.database(db), name, this.#target.rdbVersion);
    const expiryMs = value === undefined || this.#target.expiresFields ? undefined : firstFieldExpiryMs(value);
    if (expiryMs === undefined) this.#fieldExpiries.delete(key);
    else this.#fieldExpiries.set(key, expiryMs);
    let loss: string | undefined;
    if (value !== undefined) {
      // Do this before the write, because its reply may be lost.
      state.keptKeys.delete(key);
      loss = await this.#target.write(db, name, value);
    } else if (!state.keptKeys.has(key)) await this.#target.remove(db, name);
    if (loss === undefined) state.inexact.delete(key);
    else state.inexact.set(key, loss);
    if (value === undefined || value.siblings.length === 0) state.withSiblings.delete(key);
    else state.withSiblings.add(key);
    state.copied++;
  }

  async #recordRefusal(key: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
      this.#state.refused.delete(key);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      this.#state.inexact.delete(key);
      this.#state.refused.set(key, error.message);
    }
  }
}
