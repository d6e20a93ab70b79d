/**
 * HOT PATH. Stores lists of score keys. A process reads only the ids that it has written or adopted, so leftovers are
 * never used.
 *
 * ```
 *   kind `scores` | id u48, big-endian   →   count u32 | count × (length u32 | key)
 * ```
 */

import { pagesOf } from '../../background/store-pages.js';
import { FieldWriter, tryDecode } from '../../bytes/byte-fields.js';
import { chunksOf } from '../../bytes/chunks.js';
import { decode, listOf, TEXT } from '../../bytes/codecs.js';
import { type Store, StoreError } from '../../ports/store.js';
import { kindRange, STORAGE_KIND } from '../../storage/disk/layout.js';
import { readRow, writeRows } from '../../storage/disk/store-calls.js';
import { BLOCK_BYTES, DELETED_PER_STEP } from './limits.js';

const KEYS = listOf(TEXT);
const ID_BYTES = 6;

export interface StoredBlock {
  readonly id: number;
  /** Undefined deletes the block. */
  readonly keys: readonly string[] | undefined;
}

/** Methods reject with `StoreError`. */
export class BlockStore {
  isStopped = false;
  readonly #scratch = Buffer.allocUnsafe(4 * BLOCK_BYTES);
  readonly #adopted = new Set<number>();
  #lastAdoptedId = 0;
  #lastId = 0;
  #clearing: Promise<void> | undefined;

  /** `blockKeys` is the number of keys in a new block. */
  constructor(
    private readonly store: Store,
    readonly blockKeys: number,
  ) {}

  nextId(): number {
    return ++this.#lastId;
  }

  /** Keeps a block of the previous process. Call before any other method. */
  adopt(id: number): void {
    this.#adopted.add(id);
    this.#lastId = this.#lastAdoptedId = Math.max(this.#lastId, id);
  }

  async read(id: number): Promise<readonly string[]> {
    const row = this.isStopped ? undefined : await readRow(this.store, rowKey(id));
    const keys = row && tryDecode(() => decode(KEYS, row));
    if (keys === undefined) throw new StoreError('a block of a score index is missing or damaged');
    return keys;
  }

  async write(blocks: readonly StoredBlock[]): Promise<void> {
    if (this.isStopped) throw new StoreError('the node is stopping');
    const writes = blocks.map(({ id, keys }) => ({ key: rowKey(id), value: keys && this.#encode(keys) }));
    await writeRows(this.store, writes, false);
  }

  async delete(ids: Iterable<number>): Promise<void> {
    for (const part of chunksOf(ids, DELETED_PER_STEP)) await this.write(part.map((id) => ({ id, keys: undefined })));
  }

  /** Deletes the blocks of earlier processes, once. Blocks may be written meanwhile. */
  deleteLeftovers(): Promise<void> {
    this.#clearing ??= this.#clear().catch((error: unknown) => {
      this.#clearing = undefined;
      throw error;
    });
    return this.#clearing;
  }

  async #clear(): Promise<void> {
    for await (const rows of pagesOf(this.store, kindRange(STORAGE_KIND.scores), DELETED_PER_STEP)) {
      if (this.isStopped) return;
      const deletions = rows.flatMap(({ key }) => (this.#isLeftover(key) ? { key, value: undefined } : []));
      if (deletions.length > 0) await writeRows(this.store, deletions, false);
    }
    this.#adopted.clear();
  }

  /** An id that this process has issued is overwritten or deleted by its user. A damaged row may have a wrong key. */
  #isLeftover(key: Buffer): boolean {
    if (key[0] !== STORAGE_KIND.scores || key.length !== 1 + ID_BYTES) return false;
    const id = key.readUIntBE(1, ID_BYTES);
    return id > this.#lastId || (id <= this.#lastAdoptedId && !this.#adopted.has(id));
  }

  #encode(keys: readonly string[]): Buffer {
    const writer = new FieldWriter(this.#scratch);
    KEYS.write(writer, keys);
    return Buffer.from(writer.finish());
  }
}

function rowKey(id: number): Buffer {
  const key = Buffer.alloc(1 + ID_BYTES, STORAGE_KIND.scores);
  key.writeUIntBE(id, 1, ID_BYTES);
  return key;
}
