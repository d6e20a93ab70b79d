/**
 * Copies a cluster to a Redis, and then its changes, as long as the connections last. A notification only names a key, which is then read
 * and written as it is now. So the order and the number of notifications don't matter.
 *
 * ```
 *   names of written keys ─────┐
 *   a full pass over the keys ─┴─> DueKeys ─> read the key ─> write it, or delete it
 * ```
 */
import { setMaxListeners } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import type { AskedNode } from '../import-export/export-keys.js';
import { type CopyBook, keyOf, LIBRARIES, splitKey } from './copy-book.js';
import { DueKeys } from './due-keys.js';
import { Refused } from './faults.js';
import { BACKLOG_KEYS_MAX, KEYS_IN_FLIGHT_MAX, RETRY_REFUSED_MS, ROUND_PAUSE_MS, SCANNED_KEYS_MAX } from './limits.js';
import { firstFieldExpiryMs, readKey, type SentValue } from './read-value.js';

const POLL_MS = 10;

/** The cluster. */
export interface CopySource {
  /** Resolves when `changed` was called for every write that was acknowledged before this call. */
  barrier(): Promise<void>;
  /** The approximate number of keys in each database. */
  sizes(): Promise<readonly number[]>;
  /** The reply to `FUNCTION DUMP`. */
  libraries(): Promise<Buffer>;
  /** All keys of a database, some of them twice. */
  names(db: number): AsyncIterable<readonly Buffer[]>;
  /** A client that has selected this database. */
  database(db: number): Promise<AskedNode>;
}

/** The Redis. Its methods reject with `Refused` if only this key, or the libraries, can't be written. */
export interface CopyTarget {
  /** The newest format that it is known to restore. */
  readonly rdbVersion: number;
  /** Whether it deletes expired fields of hashes by itself. */
  readonly expiresFields: boolean;
  /** Resolves if it is alive and has kept what was written. Rejects otherwise. */
  confirm(): Promise<void>;
  /** All of its keys. A target that can't be scanned rejects, and has to start over. */
  keys(): AsyncIterable<{ readonly db: number; readonly names: readonly Buffer[] }>;
  writeLibraries(payload: Buffer): Promise<void>;
  /** Resolves to what the target could not keep of the value, if anything. */
  write(db: number, name: Buffer, value: SentValue): Promise<string | undefined>;
  remove(db: number, name: Buffer): Promise<void>;
}

export class CopySession {
  /** The target has all that was written before this time (`performance.now()`), except for the differences in the book. */
  confirmedMs = Number.NEGATIVE_INFINITY;
  /** The end whose answer the current round needs. */
  waitsFor: 'the cluster' | 'the target' = 'the cluster';
  readonly #source: CopySource;
  readonly #target: CopyTarget;
  readonly #book: CopyBook;
  readonly #due = new DueKeys();
  readonly #closer = new AbortController();
  /** Databases that have had keys. A notification names no database, so the key is copied in each of these. */
  readonly #databases: Set<number>;
  /** Databases that need a full pass. */
  readonly #stale = new Set<number>();
  /** Whether the target may have keys that the cluster has deleted without a notification. */
  #needsPruning = false;
  /** When the next field of each hash expires (ms since 1970). The cluster sends no notification for that. */
  readonly #fieldExpiries = new Map<string, number>();
  #libraries: Buffer | undefined;
  #retriedMs = performance.now();
  #wantsAudit = false;

  /** `copied`: databases that the target already has, apart from the changes that will be notified. */
  constructor(source: CopySource, target: CopyTarget, book: CopyBook, copied: readonly number[] = []) {
    this.#source = source;
    this.#target = target;
    this.#book = book;
    this.#databases = new Set(copied);
    setMaxListeners(0, this.#closer.signal);
  }

  /** Keys that are queued or in flight, and how long the oldest has waited. */
  get lag(): { readonly keys: number; readonly ms: number } {
    return { keys: this.#due.size, ms: Math.max(0, performance.now() - this.#due.sinceMs) };
  }

  /** Keys of these names (one character for each byte) were written in some database. Undefined: any key may have been. */
  changed(names: readonly string[] | undefined): void {
    if (names === undefined || this.#due.size > BACKLOG_KEYS_MAX) {
      this.#due.clear();
      for (const db of this.#databases) this.#stale.add(db);
      this.#needsPruning = true;
      this.#book.isComplete = false;
      return;
    }
    const nowMs = performance.now();
    for (const db of this.#databases) {
      for (const name of names) this.#due.add(keyOf(db, name), nowMs);
    }
  }

  /** Queues these keys, and resolves when the queue has capacity for more. */
  async enqueue(db: number, names: readonly Buffer[]): Promise<void> {
    this.#book.progressMs = performance.now();
    for (const name of names) this.#due.add(keyOf(db, name.toString('latin1')), performance.now());
    while (this.#due.size > SCANNED_KEYS_MAX) await this.#pause(POLL_MS);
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

  /** While `run` runs: retries refused keys, scans databases that seemed empty, and resolves when all earlier writes are copied. */
  async finish(): Promise<void> {
    const calledMs = performance.now();
    this.#wantsAudit = true;
    while (this.confirmedMs <= calledMs) await this.#pause(POLL_MS);
  }

  close(): void {
    this.#due.close();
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

  /** Gets a positive sign from the source, copies all that was written before it, and gets a positive sign from the target. */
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
    if (this.#needsPass) await this.#fullPass();
    await this.#drain();
    this.waitsFor = 'the target';
    await this.#target.confirm();
    this.waitsFor = 'the cluster';
    this.#book.progressMs = performance.now();
    this.#book.isComplete = !this.#needsPass;
    if (this.#book.isComplete) this.confirmedMs = beganMs;
    else this.#wantsAudit ||= audits;
  }

  get #needsPass(): boolean {
    return this.#stale.size > 0 || this.#needsPruning;
  }

  /** `scans`: don't trust a size of 0, which is an estimate. */
  async #findDatabases(scans: boolean): Promise<void> {
    const sizes = await this.#source.sizes();
    this.#book.total = sizes.reduce((sum, size) => sum + size, 0);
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
    if (this.#book.refused.has(LIBRARIES)) this.#libraries = undefined;
    await this.#enqueueKeys([...this.#book.refused.keys()]);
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
      if (key !== LIBRARIES) await this.enqueue(db, [name]);
    }
  }

  async #fullPass(): Promise<void> {
    this.#book.isComplete = false;
    this.#book.passes++;
    this.#book.scanned = 0;
    const databases = [...this.#stale];
    this.#stale.clear();
    const prunes = this.#needsPruning;
    this.#needsPruning = false;
    if (prunes) await this.#prune();
    for (const db of databases) {
      for await (const names of this.#source.names(db)) {
        await this.enqueue(db, names);
        this.#book.scanned += names.length;
      }
    }
  }

  /** Queues the keys of the target, and those in the book, that the cluster no longer has. */
  async #prune(): Promise<void> {
    // A key that was read before a flush must reach the target before the scan, or it would stay there.
    await this.#drain();
    for await (const { db, names } of this.#target.keys()) {
      const client = await this.#source.database(db);
      const found = await Promise.all(names.map((name) => client.ask('EXISTS', name)));
      await this.enqueue(
        db,
        names.filter((_, at) => found[at] !== 1),
      );
    }
    const { refused, inexact, withSiblings } = this.#book;
    await this.#enqueueKeys([...refused.keys(), ...inexact.keys(), ...withSiblings]);
  }

  /** Waits for the keys that are queued now. */
  async #drain(): Promise<void> {
    const nowMs = performance.now();
    while (this.#due.sinceMs <= nowMs) await this.#pause(POLL_MS);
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
    for (let key = await this.#due.take(); key !== undefined; key = await this.#due.take()) {
      await this.#recordRefusal(key, () => this.#copy(key));
      this.#due.ended(key);
      this.#book.progressMs = performance.now();
    }
  }

  async #copy(key: string): Promise<void> {
    const book = this.#book;
    const { db, name } = splitKey(key);
    const value = await readKey(await this.#source.database(db), name, this.#target.rdbVersion);
    const expiryMs = value === undefined || this.#target.expiresFields ? undefined : firstFieldExpiryMs(value);
    if (expiryMs === undefined) this.#fieldExpiries.delete(key);
    else this.#fieldExpiries.set(key, expiryMs);
    let loss: string | undefined;
    if (value !== undefined) {
      // Before the write, whose reply may be lost.
      book.keptKeys.delete(key);
      loss = await this.#target.write(db, name, value);
    } else if (!book.keptKeys.has(key)) await this.#target.remove(db, name);
    if (loss === undefined) book.inexact.delete(key);
    else book.inexact.set(key, loss);
    if (value === undefined || value.siblings.length === 0) book.withSiblings.delete(key);
    else book.withSiblings.add(key);
    book.copied++;
  }

  async #recordRefusal(key: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
      this.#book.refused.delete(key);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      this.#book.inexact.delete(key);
      this.#book.refused.set(key, error.message);
    }
  }
}
