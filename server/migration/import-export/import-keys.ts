/** Writes the entries of an RDB file into a cluster, through one of its nodes, and accounts for every one of them. */

import { InFlight } from '../../client/in-flight.js';
import type { NodeClient, NodeReply } from '../../client/node-client.js';
import { isInDoubt, isTransient, withRetries } from '../../client/retry.js';
import type { FileEntry, FileKey } from '../../datatypes/rdb/file-parser.js';
import { RDB_VERSION } from '../../datatypes/rdb/rdb-codec.js';
import { BulkLoader } from './bulk-loader.js';
import { clusterClock } from './cluster-clock.js';
import { keyDifference, payloadOf } from './key-difference.js';
import { hasExpired } from './key-expiry.js';
import { shownName } from './key-report.js';
import { readSnapshot } from './key-snapshot.js';
import { importSteps, isPartialExpiry, LargeCollectionImport } from './large-collection.js';
import { createIndex } from './search-indexes.js';

const LIBRARY_EXISTS = /^ERR Library '.*' already exists/;
/**
 * Bytes charged against the in-flight limit for each batch of strings. This bounds concurrent batches, so that the node
 * keeps serving other clients.
 */
const BATCH_WEIGHT_BYTES = 1024 * 1024;
const EXAMPLES_MAX = 20;

/** Number of entries by outcome. */
export interface ImportCounts {
  written: number;
  /** Keys that already existed with the same value as in the file. */
  kept: number;
  /** Keys that already existed with a different value, and were left unchanged. */
  differing: number;
  expired: number;
  /** Number of values skipped because they have a module type. */
  ofModules: number;
  refused: number;
  libraries: number;
  librariesKept: number;
  librariesDiffering: number;
  librariesRefused: number;
  indexes: number;
  indexesKept: number;
  indexesDiffering: number;
  /** Search indexes that Cartwheel does not support, or that the cluster has refused. */
  indexesLeft: number;
}

export class KeyImport {
  readonly counts: ImportCounts = {
    written: 0,
    kept: 0,
    differing: 0,
    expired: 0,
    ofModules: 0,
    refused: 0,
    libraries: 0,
    librariesKept: 0,
    librariesDiffering: 0,
    librariesRefused: 0,
    indexes: 0,
    indexesKept: 0,
    indexesDiffering: 0,
    indexesLeft: 0,
  };
  /** The first problems, with the names of their keys. */
  readonly examples: string[] = [];
  /** Databases of the file that were not empty when the import reached them. */
  readonly usedDatabases: number[] = [];
  /** Called for each key, module value, library or index that was refused or differs in the cluster. */
  onRefused: (entry: FileEntry, reason: string) => void = () => undefined;
  readonly #client: NodeClient;
  readonly #replaces: boolean;
  readonly #inFlight = new InFlight();
  readonly #bulk: BulkLoader;
  readonly #retried = new WeakSet<FileKey>();
  readonly #origin: string;
  #nowMs: () => number = Date.now;
  #db = 0;
  #isFirstOfDatabase = true;

  /** `origin`: where the keys come from, for error messages. */
  constructor(client: NodeClient, replaces: boolean, origin: 'file' | 'source' = 'file') {
    this.#origin = origin;
    this.#client = client;
    this.#replaces = replaces;
    this.#bulk = new BulkLoader(client);
  }

  /** Rejects if the connection breaks, or the node has no such database. */
  async take(entry: FileEntry): Promise<void> {
    if (entry.kind === 'library') {
      await this.#inFlight.add(entry.code.length, () => this.#importLibrary(entry.code));
      return;
    }
    if (entry.kind === 'index') return this.#importIndex(entry);
    if (entry.kind !== 'key') {
      this.#reportProblem('ofModules', entry, `its type is ${entry.typeName}`);
      return;
    }
    if (entry.db !== this.#db) await this.#select(entry.db);
    if (!this.#bulk.hasChecked) await Promise.all([this.#bulk.checkEmpty(), this.#readClock()]);
    if (this.#isFirstOfDatabase && this.#bulk.hadKeys) this.usedDatabases.push(entry.db);
    this.#isFirstOfDatabase = false;
    if (hasExpired(entry, this.#nowMs()))
      await this.#inFlight.add(entry.value.length, () => this.#importExpired(entry));
    else if (!this.#bulk.accepts(entry)) await this.#inFlight.add(entry.value.length, () => this.#importKey(entry));
    else if (this.#bulk.add(entry)) await this.#fill(this.#bulk.takeBatch());
  }

  /** Waits until everything is written. */
  async end(): Promise<void> {
    await this.#fill(this.#bulk.takeBatch());
    await this.#inFlight.end();
  }

  /** A follower's import can outlast an advance of the time, so each large collection reads the clock again. */
  async #readClock(): Promise<() => number> {
    this.#nowMs = await clusterClock(this.#client);
    return this.#nowMs;
  }

  /** Switches databases. Waits for in-flight writes first, because their retries must go to the previous database. */
  async #select(db: number): Promise<void> {
    await this.end();
    const reply = await this.#client.call('SELECT', String(db));
    if (reply instanceof Error)
      throw new Error(`database ${db} of the ${this.#origin}: ${reply.message} (see the option databases)`);
    this.#db = db;
    this.#isFirstOfDatabase = true;
    this.#bulk.reset();
  }

  /** Writes keys as one batch. Falls back to individual writes if that fails or some already exist. */
  async #fill(keys: readonly FileKey[]): Promise<void> {
    if (keys.length === 0) return;
    await this.#inFlight.add(BATCH_WEIGHT_BYTES, async () => {
      const reply = await this.#bulk.write(keys);
      if (reply === 0) {
        this.counts.written += keys.length;
        return;
      }
      // A flush may have invalidated the bulk-load token. After a transient error the token is still valid.
      if (reply instanceof Error && !isTransient(reply)) this.#bulk.reset();
      await Promise.all(keys.map((key) => this.#importKey(key, !(reply instanceof Error) || isInDoubt(reply))));
    });
  }

  /**
   * Handles a key that has expired in the file. An existing value in the cluster is deleted when replacing, and
   * otherwise compared.
   */
  async #importExpired(key: FileKey): Promise<void> {
    const reply = await this.#call(this.#replaces ? 'DEL' : 'EXISTS', key.name);
    if (reply instanceof Error) this.#reportProblem('refused', key, reply.message);
    else if (this.#replaces || reply === 0) this.counts.expired++;
    else await this.#compare(key, 'expired');
  }

  /** `wasSent`: an earlier request may have written the key. */
  async #importKey(key: FileKey, wasSent = false, replaces = this.#replaces): Promise<void> {
    let mayBeOwn = wasSent;
    const steps = importSteps(key);
    const reply = steps
      ? await new LargeCollectionImport(this.#client, key, steps, replaces, await this.#readClock()).write()
      : await withRetries((mayBeDone) => {
          mayBeOwn ||= mayBeDone;
          return this.#restore(key, replaces);
        });
    if (!(reply instanceof Error)) this.counts.written++;
    else if (reply.message.startsWith('BUSYKEY')) await this.#compare(key, mayBeOwn ? 'written' : 'kept');
    else this.#reportProblem('refused', key, reply.message);
  }

  #restore(key: FileKey, replaces: boolean): Promise<NodeReply> {
    const siblings = (key.siblings ?? []).flatMap(({ value, expiryMs }) => ['SIBLING', value, `${expiryMs}`]);
    const options = ['ABSTTL', ...(replaces ? ['REPLACE'] : []), ...siblings];
    return this.#client.call('RESTORE', key.name, `${key.expiryMs}`, payloadOf(key), ...options);
  }

  /** Compares an existing key with the one in the file, and increments the `ifEqual` counter if they match. */
  async #compare(key: FileKey, ifEqual: keyof ImportCounts): Promise<void> {
    const stored = await readSnapshot(this.#client, key.name, RDB_VERSION.redis88);
    if (stored instanceof Error) {
      return this.#reportProblem('differing', key, `it exists, and could not be compared: ${stored.message}`);
    }
    if (stored === undefined) return this.#retryVanished(key);
    const difference = keyDifference(key, stored, this.#nowMs());
    if (difference === undefined) this.counts[ifEqual]++;
    else if (ifEqual === 'expired')
      this.#reportProblem('differing', key, 'it has expired in the file, but the cluster has it');
    // An interrupted import left this collection partly written.
    else if (difference.isPart && importSteps(key) && isPartialExpiry(stored.expiryMs, this.#nowMs())) {
      await this.#importKey(key, false, true);
    } else this.#reportProblem('differing', key, `the cluster has it with ${difference.what}`);
  }

  /** The existing key expired or was deleted before it could be compared. The write is retried once. */
  async #retryVanished(key: FileKey): Promise<void> {
    if (hasExpired(key, this.#nowMs())) this.counts.expired++;
    else if (this.#retried.has(key))
      this.#reportProblem('differing', key, 'other clients keep writing and deleting it');
    else {
      this.#retried.add(key);
      await this.#importKey(key);
    }
  }

  async #importLibrary(code: Buffer): Promise<void> {
    const library = { kind: 'library', code } as const;
    const reply = await this.#call('FUNCTION', 'LOAD', ...(this.#replaces ? ['REPLACE'] : []), code);
    if (!(reply instanceof Error)) this.counts.libraries++;
    else if (!LIBRARY_EXISTS.test(reply.message)) this.#reportProblem('librariesRefused', library, reply.message);
    else {
      const listed = await this.#call('FUNCTION', 'LIST', 'WITHCODE');
      if (listed instanceof Error) {
        this.#reportProblem('librariesDiffering', library, `it exists, and could not be compared: ${listed.message}`);
      } else if ([listed].flat(2).some((field) => Buffer.isBuffer(field) && field.equals(code))) {
        this.counts.librariesKept++;
      } else this.#reportProblem('librariesDiffering', library, 'the cluster has it with different code');
    }
  }

  async #importIndex(index: FileEntry & { readonly kind: 'index' }): Promise<void> {
    if (this.#db !== 0) await this.#select(0);
    const outcome = await createIndex((...words) => this.#call(...words), index.args, this.#replaces);
    if (outcome instanceof Error) this.#reportProblem('indexesLeft', index, outcome.message);
    else if (outcome !== 'differing') this.counts[outcome === 'kept' ? 'indexesKept' : 'indexes']++;
    else this.#reportProblem('indexesDiffering', index, 'the cluster has it with a different definition');
  }

  #call(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    return withRetries(() => this.#client.call(...words));
  }

  #reportProblem(count: keyof ImportCounts, entry: FileEntry, reason: string): void {
    this.counts[count]++;
    if (this.examples.length < EXAMPLES_MAX) this.examples.push(`${shownName(nameOf(entry))}: ${reason}`);
    this.onRefused(entry, reason);
  }
}

/** A library is named by its first line. */
export function nameOf(entry: FileEntry): Buffer {
  return entry.kind === 'library' ? entry.code.subarray(0, Math.max(0, entry.code.indexOf('\n'))) : entry.name;
}
