/** Tracks the keys that must be refetched from the source, and refetches them. */
import type { AheadKeys } from './ahead-keys.js';
import type { ShardView } from './cluster-keys.js';
import { READ_BYTES, READ_KEYS_MAX } from './limits.js';
import type { ClusterTarget } from './target.js';
import { writeLibraries } from './target-contents.js';
import { type DbKey, FUNCTIONS, keyId } from './touched-keys.js';
import type { ReadValue, ValueReader } from './value-reader.js';
import { writeValues } from './write-values.js';

export class StaleKeys {
  /** How many values were read. */
  keysRead = 0;
  readonly #target: ClusterTarget;
  readonly #reader: ValueReader;
  readonly #shard: ShardView | undefined;
  readonly #stale = new Map<string, DbKey>();
  readonly #ahead: AheadKeys;
  /** Keys to read per round. Shrinks after a round of large values. */
  #roundKeys = READ_KEYS_MAX;

  constructor(target: ClusterTarget, reader: ValueReader, shard: ShardView | undefined, ahead: AheadKeys) {
    this.#target = target;
    this.#reader = reader;
    this.#shard = shard;
    this.#ahead = ahead;
  }

  get size(): number {
    return this.#stale.size;
  }

  has(key: DbKey): boolean {
    return this.size > 0 && this.#stale.has(keyId(key));
  }

  /** Marks keys as stale. Their names are copied, because they may be slices of large buffers. */
  add(keys: Iterable<DbKey>): void {
    for (const { db, name } of keys) this.#stale.set(keyId({ db, name }), { db, name: Buffer.from(name) });
  }

  /**
   * Reads and writes the stale keys. Some stay stale if a node dies meanwhile. Rejects if the source can't be reached.
   */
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
    if (await this.#write(values)) for (const { key, offset } of values) this.#ahead.add(key, offset);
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
