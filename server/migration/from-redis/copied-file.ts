/** Writes the snapshot that a source sends first into the cluster. */

import { type FileEntry, FileParser } from '../../datatypes/rdb/file-parser.js';
import type { KeyImport } from '../import-export/import-keys.js';
import type { Share } from './cluster-keys.js';
import { Unfollowable } from './fault.js';
import type { Target } from './target.js';
import type { PlacedKey } from './touched-keys.js';

/** More than an import has in flight. */
const RECENT_MAX = 1024;

export class CopiedFile {
  /** Keys that were not written because their slots are moving. */
  readonly skipped: PlacedKey[] = [];
  readonly #target: Target;
  readonly #share: Share | undefined;
  readonly #parser = new FileParser();
  /** What may not be written yet. */
  #recent: FileEntry[] = [];
  /** What has written them. */
  #keys: KeyImport | undefined;

  constructor(target: Target, share: Share | undefined) {
    this.#share = share;
    this.#target = target;
  }

  /** The database that is selected when the stream begins. */
  get streamDb(): number {
    return this.#parser.streamDb;
  }

  take(bytes: Buffer): Promise<void> {
    return this.#writeAll(this.#parser.push(bytes));
  }

  /** Resolves when all is written. Rejects if the file was damaged. */
  async end(): Promise<void> {
    await this.#writeAll(this.#parser.last());
    this.#parser.end();
    await this.#target.alone(() => this.#surely((keys) => keys.end()));
  }

  #writeAll(entries: readonly FileEntry[]): Promise<void> {
    return this.#target.alone(async () => {
      this.#target.own?.release(entries.filter((entry) => entry.kind !== 'library'));
      for (const entry of entries) {
        if (entry.kind === 'key') this.#target.expiry.noteValue(entry.name, entry.expiryMs, entry);
        if (this.#recent.length === 2 * RECENT_MAX) this.#recent = this.#recent.slice(RECENT_MAX);
        this.#recent.push(entry);
        await this.#surely((keys) => this.#write(keys, entry));
      }
    });
  }

  #write(keys: KeyImport, entry: FileEntry): Promise<void> {
    if (entry.kind !== 'key' || this.#share?.owns(entry) !== false) return keys.take(entry);
    this.skipped.push({ db: entry.db, name: Buffer.from(entry.name) });
    return Promise.resolve();
  }

  /** If the node has died, what was in flight is written again through another connection. */
  async #surely(work: (keys: KeyImport) => Promise<void>): Promise<void> {
    for (;;) {
      const keys = await this.#target.keys();
      try {
        if (this.#keys !== undefined && this.#keys !== keys)
          for (const entry of this.#recent) await this.#write(keys, entry);
        this.#keys = keys;
        await work(keys);
        return;
      } catch (error) {
        if ((await this.#target.keys()) === keys) throw new Unfollowable(error instanceof Error ? error.message : '');
      }
    }
  }
}
