/** Writes the source's initial RDB snapshot into the cluster. */

import { type FileEntry, FileParser } from '../../datatypes/rdb/file-parser.js';
import type { KeyImport } from '../import-export/import-keys.js';
import type { ShardView } from './cluster-keys.js';
import { FatalFollowError } from './errors.js';
import { copyIndex } from './source-indexes.js';
import type { ClusterTarget } from './target.js';
import type { DbKey } from './touched-keys.js';

/** Must exceed the number of keys that an import can have in flight. */
const RECENT_MAX = 1024;

export class SnapshotImport {
  /** Keys that were not written because their slots are moving. */
  readonly skipped: DbKey[] = [];
  readonly #target: ClusterTarget;
  readonly #shard: ShardView | undefined;
  readonly #parser = new FileParser();
  /** Recent entries that may be unacknowledged, kept for resending. */
  #recent: FileEntry[] = [];
  /** The import that the recent entries were sent through. */
  #keys: KeyImport | undefined;

  constructor(target: ClusterTarget, shard: ShardView | undefined) {
    this.#shard = shard;
    this.#target = target;
  }

  /** The database that is selected when the stream begins. */
  get streamDb(): number {
    return this.#parser.streamDb;
  }

  push(bytes: Buffer): Promise<void> {
    return this.#writeAll(this.#parser.push(bytes));
  }

  /** Resolves once all keys are written. Rejects if the snapshot was corrupt. */
  async end(): Promise<void> {
    await this.#writeAll(this.#parser.flush());
    this.#parser.end();
    for (const description of this.#parser.moduleData) this.#target.leftBehind.add(description);
    await this.#target.exclusively(() => this.#withRetry((keys) => keys.end()));
  }

  #writeAll(entries: readonly FileEntry[]): Promise<void> {
    return this.#target.exclusively(async () => {
      this.#target.own?.release(entries.filter((entry) => entry.kind === 'key' || entry.kind === 'module'));
      for (const entry of entries) {
        if (entry.kind === 'index') {
          await copyIndex(this.#target, entry.args);
          continue;
        }
        if (entry.kind === 'key') this.#target.expiry.noteValue(entry.name, entry.expiryMs, entry);
        if (this.#recent.length === 2 * RECENT_MAX) this.#recent = this.#recent.slice(RECENT_MAX);
        this.#recent.push(entry);
        await this.#withRetry((keys) => this.#write(keys, entry));
      }
    });
  }

  #write(keys: KeyImport, entry: FileEntry): Promise<void> {
    if (entry.kind !== 'key' || this.#shard?.owns(entry) !== false) return keys.take(entry);
    this.skipped.push({ db: entry.db, name: Buffer.from(entry.name) });
    return Promise.resolve();
  }

  /** Runs `work`. If the target node fails, resends the recent entries on a new connection and retries. */
  async #withRetry(work: (keys: KeyImport) => Promise<void>): Promise<void> {
    for (;;) {
      const keys = await this.#target.keys();
      try {
        if (this.#keys !== undefined && this.#keys !== keys)
          for (const entry of this.#recent) await this.#write(keys, entry);
        this.#keys = keys;
        await work(keys);
        return;
      } catch (error) {
        if ((await this.#target.keys()) === keys)
          throw new FatalFollowError(error instanceof Error ? error.message : '');
      }
    }
  }
}
