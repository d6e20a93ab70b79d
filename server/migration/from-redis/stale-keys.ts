/**
 * Tracks keys that must be refetched from the source, and refetched keys whose values are ahead of the replication
 * stream.
 */
import type { ShardView } from './cluster-keys.js';
import type { ClusterTarget } from './target.js';
import { writeLibraries } from './target-contents.js';
import { type DbKey, FUNCTIONS, keyId, keyOfId } from './touched-keys.js';
import type { ReadValue, ValueReader } from './value-reader.js';
import { writeValues } from './write-values.js';

/** Limits of one round of reads. */
const READ_KEYS_MAX = 512;
const READ_BYTES = 8 * 1024 * 1024;

export class StaleKeys {
  /** How many values were read. */
  keysRead = 0;
  readonly #target: ClusterTarget;
  readonly #reader: ValueReader;
  readonly #shard: ShardView | undefined;
  readonly #stale = new Map<string, DbKey>();
  /** For each key re-read from the source, the replication offset that its value reflects. */
  readonly #ahead = new Map<string, number>();
  /** Keys to read per round. Shrinks after a round of large values. */
  #roundKeys = READ_KEYS_MAX;

  constructor(target: ClusterTarget, reader: ValueReader, shard: ShardView | undefined) {
    this.#target = target;
    this.#reader = reader;
    this.#shard = shard;
  }

  get size(): number {
    return this.#stale.size;
  }

  has(key: DbKey): boolean {
    return this.size > 0 && this.#stale.has(keyId(key));
  }

  /** Whether the key's value already includes the commands up to `offset`. */
  includes(key: DbKey, offset: number): boolean {
    return this.#ahead.size > 0 && (this.#ahead.get(keyId(key)) ?? 0) >= offset;
  }

  /** Marks keys as stale. Their names are copied, because they may be slices of large buffers. */
  add(keys: Iterable<DbKey>): void {
    for (const { db, name } of keys) this.#stale.set(keyId({ db, name }), { db, name: Buffer.from(name) });
  }

  /** Records the offset of a refetched value that has been written to the cluster. */
  onRefetched({ key, offset }: ReadValue): void {
    const id = keyId(key);
    // Delete and reinsert to keep the map sorted by offset.
    this.#ahead.delete(id);
    this.#ahead.set(id, offset);
  }

  /** Stops tracking re-read keys whose offset the replication stream has reached. */
  advance(position: number): void {
    for (const [id, offset] of this.#ahead) {
      if (offset > position) return;
      this.#ahead.delete(id);
    }
  }

  /** Removes and returns the keys in the chosen databases that were re-read at an offset after `position`. */
  takeAhead(position: number, isChosen: (db: number) => boolean): DbKey[] {
    this.advance(position);
    const keys = [...this.#ahead.keys()].map(keyOfId).filter(({ db }) => isChosen(db));
    for (const key of keys) this.#ahead.delete(keyId(key));
    return keys;
  }

  /** Reads and writes the stale keys. Some stay stale if a node dies meanwhile. Rejects if the source can't be reached. */
  async refresh(): Promise<void> {
    if (this.has(FUNCTIONS)) {
      await writeLibraries(this.#target, await this.#reader.call('FUNCTION', 'DUMP'));
      this.#stale.delete(keyId(FUNCTIONS));
    }
    const keys = [...this.#stale.values()].filter(({ db }) => db !== FUNCTIONS.db);
    while (keys.length > 0) await this.#refreshRound(keys.splice(0, this.#roundKeys));
  }

  async #refreshRound(keys: readonly DbKey[]): Promise<void> {
    if (this.#shard !== undefined) {
      await this.#shard.refetch(keys, (values) => this.#write(values));
      return;
    }
    const values = await Promise.all(keys.map((key) => this.#reader.read(key)));
    if (await this.#write(values)) for (const value of values) this.onRefetched(value);
  }

  async #write(values: readonly ReadValue[]): Promise<boolean> {
    const bytes = values.reduce((sum, { payload }) => sum + (payload?.length ?? 0), 0);
    this.#roundKeys = Math.ceil(Math.min(READ_KEYS_MAX, (READ_BYTES * values.length) / Math.max(1, bytes)));
    if (!(await writeValues(this.#target, values))) return false;
    this.keysRead += values.length;
    for (const { key } of values) this.#stale.delete(keyId(key));
    return true;
  }
}
