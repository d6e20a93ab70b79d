/**
 * The score keys of one sorted set, in order.
 *
 * ```
 *   memory   directory   │ from, count, changes │ from, count, changes │ …
 *   store    blocks      │ keys                 │ keys                 │ …      without the changes
 * ```
 */

import { binarySearch } from '../../bytes/binary-search.js';
import { tryDecode } from '../../bytes/byte-fields.js';
import {
  type Codec,
  decode,
  encode,
  FLAG,
  fieldsOf,
  listOf,
  mapOf,
  maybe,
  prefixed,
  TEXT,
  U32,
  U64,
} from '../../bytes/codecs.js';
import { StoreError } from '../../ports/store.js';
import type { BlockStore, StoredBlock } from './block-store.js';
import { blocksOf, sortedBlocks } from './external-sort.js';
import { BLOCKS_PER_STEP, ENTRY_BYTES, INDEX_BYTES } from './limits.js';
import { type BlockPage, type BlockQuery, END_KEY, FIRST_KEY, keyBetween } from './score-keys.js';

interface Entry {
  readonly id: number;
  from: string;
  /** Includes the changes. During the build, it is exact only if there are none. */
  count: number;
  /** Whether each changed key is present. */
  changes: Map<string, boolean> | undefined;
}

const CHANGES: Codec<Map<string, boolean>> = {
  write: mapOf(TEXT, FLAG).write,
  read: (from) => new Map(mapOf(TEXT, FLAG).read(from)),
};
/** This is no section of `PackedElements.pieces`, so release 1.1.0 discards a saved directory. */
const SAVED_FORMAT = 0x80;
const SAVED = prefixed(
  SAVED_FORMAT,
  listOf(fieldsOf<Entry>({ id: U64, from: TEXT, count: U32, changes: maybe(CHANGES) })),
);

export function isSavedIndex(piece: Buffer): boolean {
  return piece[0] === SAVED_FORMAT;
}

/** Methods reject with `StoreError`, after which the index must be deleted. */
export class ScoreIndex {
  /** The approximate memory of the changes. */
  changeBytes = 0;
  isBuilt = false;
  /** During the build, a single entry collects all changes. */
  #entries: Entry[] = [{ id: 0, from: FIRST_KEY, count: 0, changes: undefined }];
  #size = 0;
  /** The entries with changes, oldest first, and those that should be rewritten soon. */
  readonly #changed = new Set<Entry>();
  readonly #due = new Set<Entry>();
  /** Reads and writes take turns, so that a read finds the blocks that the directory describes. */
  #queue: Promise<unknown> = Promise.resolve();
  #isDeleted = false;

  /** `total` sums the `changeBytes` of all indexes. */
  constructor(
    private readonly store: BlockStore,
    private readonly total: { changeBytes: number },
  ) {}

  get directoryBytes(): number {
    return INDEX_BYTES + this.#entries.length * ENTRY_BYTES;
  }

  /** Whether a block is empty or has many changes. */
  get isDue(): boolean {
    return this.#due.size > 0;
  }

  /** HOT PATH. Adds an absent key, or removes a present one. */
  change(key: string, isPresent: boolean): void {
    const entry = this.#entries[this.#indexOf(key)];
    const changes = entry.changes ?? new Map<string, boolean>();
    const isKnown = changes.has(key);
    entry.changes = changes.set(key, isPresent);
    entry.count += isPresent ? 1 : -1;
    this.#size += isPresent ? 1 : -1;
    this.#changed.add(entry);
    if (!isKnown) this.#charge(ENTRY_BYTES + key.length);
    if (entry.count === 0 || 2 * changes.size > this.store.blockKeys) this.#due.add(entry);
  }

  /** `pages` need not be a snapshot, because the changes since this call override what they contain. */
  build(pages: AsyncIterable<readonly string[]>): Promise<void> {
    return this.#inTurn(async () => {
      const [early] = this.#entries;
      const entries: Entry[] = [];
      await this.#writeSorted(pages, entries).catch(async (error: unknown) => {
        await this.store.delete(entries.map(({ id }) => id));
        throw error;
      });
      this.#entries = entries;
      for (const [key, isPresent] of this.#takeChanges(early)) this.change(key, isPresent);
      for (const inexact = [...this.#changed]; inexact.length > 0; )
        await this.#rewrite(inexact.splice(-BLOCKS_PER_STEP));
      this.#size = entries.reduce((sum, { count }) => sum + count, 0);
      this.isBuilt = true;
    });
  }

  /** The page describes the set at the moment when it is returned. It ends after about `bytesMax`. */
  read(query: BlockQuery, bytesMax: number): Promise<BlockPage> {
    return this.#inTurn(async () => {
      const entries = this.#entries;
      const [start, end] = this.#select(query);
      const stored = await this.#readBlocks(entries.slice(start, Math.min(end, start + BLOCKS_PER_STEP)));
      const blocks = [];
      let rank = 0;
      for (let at = 0; at < start; at++) rank += entries[at].count;
      for (let [at, bytes] = [start, 0]; at < start + stored.length && bytes < bytesMax; at++) {
        const keys = this.#withChanges(entries[at], stored[at - start]);
        blocks.push({ from: entries[at].from, to: entries.at(at + 1)?.from ?? END_KEY, rank, keys });
        rank += keys.length;
        for (const { length } of keys) bytes += length;
      }
      return { size: this.#size, blocks, hasMore: start + blocks.length < end };
    });
  }

  /** Writes the changes of a few blocks: those that are due, or else the oldest. */
  writeChanges(): Promise<void> {
    return this.#inTurn(() => {
      const entries: Entry[] = [];
      for (const entry of this.isDue ? this.#due : this.#changed) if (entries.push(entry) === BLOCKS_PER_STEP) break;
      return this.#rewrite(entries);
    });
  }

  /** Encodes the directory of a built index. No block may be written afterwards. */
  save(): Buffer {
    return encode(SAVED, this.#entries);
  }

  /** Takes the place of `build`. Returns false if `saved` is not a result of `save`. */
  restore(saved: Buffer): boolean {
    const entries = tryDecode(() => decode(SAVED, saved));
    if (entries === undefined) return false;
    this.#entries = [...entries];
    for (const entry of entries) {
      this.store.adopt(entry.id);
      this.#size += entry.count;
      if (entry.changes !== undefined) this.#changed.add(entry);
      for (const { length } of entry.changes?.keys() ?? []) this.#charge(ENTRY_BYTES + length);
    }
    this.isBuilt = true;
    return true;
  }

  /** Makes running and later calls reject. */
  async delete(): Promise<void> {
    this.#isDeleted = true;
    for (const entry of this.#changed) this.#takeChanges(entry);
    await this.#queue.catch(() => undefined);
    await this.store.delete(this.#entries.map(({ id }) => id));
  }

  async #writeSorted(pages: AsyncIterable<readonly string[]>, entries: Entry[]): Promise<void> {
    const writes: StoredBlock[] = [];
    let last: string | undefined;
    for await (const keys of sortedBlocks(this.store, pages)) {
      this.#checkNotDeleted();
      entries.push(this.#newEntry(last === undefined ? FIRST_KEY : keyBetween(last, keys[0]), keys, writes));
      last = keys.at(-1);
      if (writes.length === BLOCKS_PER_STEP) await this.store.write(writes.splice(0));
    }
    if (last === undefined) entries.push(this.#newEntry(FIRST_KEY, [], writes));
    await this.store.write(writes);
  }

  #select(query: BlockQuery): [start: number, end: number] {
    if (query.by === 'size') return [0, 0];
    if (query.by === 'key') return [this.#indexOf(query.key), this.#indexOf(query.key) + 1];
    const entries = this.#entries;
    let [start, end] = [0, 0];
    for (let rank = 0; end < entries.length && rank <= query.last; ) {
      rank += entries[end++].count;
      if (rank < query.first) start = end;
    }
    return [Math.max(start, this.#indexOf(query.from)), end];
  }

  async #rewrite(changed: readonly Entry[]): Promise<void> {
    const entries = this.#entries;
    const writes: StoredBlock[] = [];
    for (const [at, stored] of (await this.#readBlocks(changed)).entries()) {
      const entry = changed[at];
      const keys = this.#withChanges(entry, stored);
      const parts = blocksOf(keys, this.store.blockKeys);
      this.#takeChanges(entry);
      entry.count = keys.length;
      const stays = keys.length === 0 ? entries.length === 1 : parts.length <= 2;
      writes.push({ id: entry.id, keys: stays ? keys : undefined });
      if (stays) continue;
      const added = parts.map((part, number) =>
        this.#newEntry(number === 0 ? entry.from : keyBetween(parts[number - 1].at(-1) ?? '', part[0]), part, writes),
      );
      entries.splice(this.#indexOf(entry.from), 1, ...added);
      entries[0].from = FIRST_KEY;
    }
    await this.store.write(writes);
  }

  async #readBlocks(entries: readonly Entry[]): Promise<(readonly string[])[]> {
    const blocks = await Promise.all(entries.map(({ id }) => this.store.read(id)));
    this.#checkNotDeleted();
    return blocks;
  }

  #newEntry(from: string, keys: readonly string[], writes: StoredBlock[]): Entry {
    const id = this.store.nextId();
    writes.push({ id, keys });
    return { id, from, count: keys.length, changes: undefined };
  }

  #withChanges({ changes, count }: Entry, stored: readonly string[]): readonly string[] {
    const keys = changes === undefined ? stored : applyChanges(stored, changes);
    if (this.isBuilt && keys.length !== count) throw new StoreError('a block of a score index has the wrong size');
    return keys;
  }

  #takeChanges(entry: Entry): ReadonlyMap<string, boolean> {
    const { changes = new Map<string, boolean>() } = entry;
    entry.changes = undefined;
    this.#changed.delete(entry);
    this.#due.delete(entry);
    for (const { length } of changes.keys()) this.#charge(-ENTRY_BYTES - length);
    return changes;
  }

  #charge(bytes: number): void {
    this.changeBytes += bytes;
    this.total.changeBytes += bytes;
  }

  #indexOf(key: string): number {
    const entries = this.#entries;
    return binarySearch(entries.length - 1, (at) => entries[at + 1].from <= key);
  }

  #checkNotDeleted(): void {
    if (this.#isDeleted) throw new StoreError('the score index was deleted');
  }

  /** After a failure, all later work fails too. */
  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(work);
    // Keep no page in memory.
    this.#queue = result.then(() => undefined);
    this.#queue.catch(() => undefined);
    return result;
  }
}

function applyChanges(stored: readonly string[], changes: ReadonlyMap<string, boolean>): string[] {
  const keys: string[] = [];
  let at = 0;
  for (const key of [...changes.keys()].sort()) {
    while (at < stored.length && stored[at] < key) keys.push(stored[at++]);
    if (stored[at] === key) at++;
    if (changes.get(key) === true) keys.push(key);
  }
  return keys.concat(stored.slice(at));
}
