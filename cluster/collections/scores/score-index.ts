/**
 * The score keys of one sorted set, in order.
 *
 * ```
 *   memory   directory   │ from, count, changes │ from, count, changes │ …
 *            cache       │ keys                 │                      │ …      of the blocks in use
 *   store    blocks      │ keys                 │ keys                 │ …      without the changes
 * ```
 */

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
import type { BlockCache } from './block-cache.js';
import type { BlockStore, StoredBlock } from './block-store.js';
import { Directory, type Entry } from './directory.js';
import { blocksOf, sortedBlocks } from './external-sort.js';
import {
  BLOCK_BYTES,
  BLOCKS_AHEAD,
  BLOCKS_PER_STEP,
  EMPTIED_MIN,
  ENTRY_BYTES,
  INDEX_BYTES,
  REWRITTEN_PER_STEP,
} from './limits.js';
import { type Block, type BlockPage, type BlockQuery, FIRST_KEY, keyBetween } from './score-keys.js';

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
  #directory = new Directory([{ id: 0, from: FIRST_KEY, count: 0, changes: undefined }]);
  /** The entries with changes, oldest first, and those that should be rewritten soon. */
  readonly #changed = new Set<Entry>();
  readonly #due = new Set<Entry>();
  readonly #emptied = new Set<Entry>();
  /**
   * The end of all queued work, and of the last write. A write runs alone, so that a read finds the blocks that the
   * directory describes.
   */
  #queue: Promise<unknown> = Promise.resolve();
  #written = this.#queue;
  /** The store reads in flight, by block id. */
  readonly #reading = new Map<number, Promise<readonly string[]>>();
  #isDeleted = false;

  /** `total` sums the `changeBytes` of all indexes. */
  constructor(
    private readonly store: BlockStore,
    private readonly cache: BlockCache,
    private readonly total: { changeBytes: number },
  ) {}

  get directoryBytes(): number {
    return INDEX_BYTES + this.#directory.entries.length * ENTRY_BYTES;
  }

  /** Whether a block has many changes, or several are empty. */
  get isDue(): boolean {
    return this.#due.size > 0;
  }

  /** HOT PATH. Adds an absent key, or removes a present one. */
  change(key: string, isPresent: boolean): void {
    const index = this.#directory.indexOf(key);
    const entry = this.#directory.entries[index];
    const changes = entry.changes ?? new Map<string, boolean>();
    const isKnown = changes.has(key);
    entry.changes = changes.set(key, isPresent);
    this.#directory.addToCount(index, isPresent ? 1 : -1);
    const cached = this.cache.peek(entry.id);
    if (cached !== undefined) cached.isCurrent = false;
    this.#changed.add(entry);
    if (!isKnown) this.#charge(ENTRY_BYTES + key.length);
    if (2 * changes.size > this.store.blockKeys) this.#due.add(entry);
    if (entry.count > 0 || this.#emptied.add(entry).size < EMPTIED_MIN) return;
    for (const emptied of this.#emptied) this.#due.add(emptied);
    this.#emptied.clear();
  }

  /** `pages` need not be a snapshot, because the changes since this call override what they contain. */
  build(pages: AsyncIterable<readonly string[]>): Promise<void> {
    return this.#inTurn(async () => {
      const [early] = this.#directory.entries;
      const entries: Entry[] = [];
      await this.#writeSorted(pages, entries).catch(async (error: unknown) => {
        await this.store.delete(entries.map(({ id }) => id));
        throw error;
      });
      this.#directory = new Directory(entries);
      for (const [key, isPresent] of this.#takeChanges(early)) this.change(key, isPresent);
      for (const inexact = [...this.#changed]; inexact.length > 0;)
        await this.#rewrite(inexact.splice(-BLOCKS_PER_STEP));
      this.isBuilt = true;
    });
  }

  /** The page describes the set at the moment when it is returned. It ends after about `bytesMax`. */
  read(query: BlockQuery, bytesMax: number): Promise<BlockPage> {
    return this.#betweenWrites(async () => {
      const directory = this.#directory;
      const [start, end] = directory.select(query);
      const count = Math.min(end - start, BLOCKS_PER_STEP, Math.ceil(bytesMax / BLOCK_BYTES));
      const [aheadStart, aheadEnd] = directory.ahead(start, end, BLOCKS_AHEAD);
      const [known, ahead] = await Promise.all([
        this.#readBlocks(directory.entries.slice(start, start + count)),
        this.#readBlocks(directory.entries.slice(aheadStart, aheadEnd)),
      ]);
      for (const [at, keys] of ahead.entries()) this.#use(aheadStart + at, keys);
      const blocks: Block[] = [];
      for (let bytes = 0; blocks.length < known.length && bytes < bytesMax;) {
        const block = this.#use(start + blocks.length, known[blocks.length]);
        blocks.push(block);
        for (const { length } of block.keys) bytes += length;
      }
      return { size: directory.size, blocks, hasMore: start + blocks.length < end };
    });
  }

  /** HOT PATH. Like `read`, but returns only the cached blocks. The index must be built. Throws `StoreError`. */
  peek(query: BlockQuery): BlockPage {
    const directory = this.#directory;
    const [start, end] = directory.select(query);
    const blocks: Block[] = [];
    for (let index = start; index < end; index++) {
      const cached = this.cache.peek(directory.entries[index].id);
      if (cached !== undefined) blocks.push(this.#use(index, cached.keys));
    }
    return { size: directory.size, blocks, hasMore: start + blocks.length < end };
  }

  /** Writes the changes of a few blocks: those that are due, or else the oldest. */
  writeChanges(): Promise<void> {
    return this.#inTurn(() => {
      const entries: Entry[] = [];
      for (const entry of this.isDue ? this.#due : this.#changed) if (entries.push(entry) === REWRITTEN_PER_STEP) break;
      return this.#rewrite(entries);
    });
  }

  /** Encodes the directory of a built index. No block may be written afterwards. */
  save(): Buffer {
    return encode(SAVED, this.#directory.entries);
  }

  /** Takes the place of `build`. Returns false if `saved` is not a result of `save`. */
  restore(saved: Buffer): boolean {
    const entries = tryDecode(() => decode(SAVED, saved));
    if (entries === undefined) return false;
    this.#directory = new Directory([...entries]);
    for (const entry of entries) {
      this.store.adopt(entry.id);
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
    const ids = this.#directory.entries.map(({ id }) => id);
    for (const id of ids) this.cache.delete(id);
    await this.store.delete(ids);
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

  /** Returns a block with its changes, and caches it. `known` is any state of it since it was last written. */
  #use(index: number, known: readonly string[]): Block {
    const directory = this.#directory;
    const entry = directory.entries[index];
    const keys = this.#withChanges(entry, known);
    this.cache.put(entry.id, keys);
    return { from: entry.from, to: directory.endOf(index), rank: directory.rankAt(index), keys };
  }

  async #rewrite(changed: readonly Entry[]): Promise<void> {
    const directory = this.#directory;
    const writes: StoredBlock[] = [];
    for (const [at, known] of (await this.#readBlocks(changed)).entries()) {
      const entry = changed[at];
      const index = directory.indexOf(entry.from);
      const keys = this.#withChanges(entry, known);
      const parts = blocksOf(keys, this.store.blockKeys);
      // A block that is only written must not displace those that commands read.
      const isCached = this.cache.delete(entry.id);
      this.#takeChanges(entry);
      directory.addToCount(index, keys.length - entry.count);
      const stays = keys.length === 0 ? directory.entries.length === 1 : parts.length <= 2;
      writes.push({ id: entry.id, keys: stays ? keys : undefined });
      if (stays && isCached) this.cache.put(entry.id, keys);
      if (stays) continue;
      const added = parts.map((part, number) =>
        this.#newEntry(number === 0 ? entry.from : keyBetween(parts[number - 1].at(-1) ?? '', part[0]), part, writes),
      );
      directory.replace(index, added);
      if (isCached) for (const [number, { id }] of added.entries()) this.cache.put(id, parts[number]);
    }
    await this.store.write(writes);
  }

  async #readBlocks(entries: readonly Entry[]): Promise<(readonly string[])[]> {
    const blocks = await Promise.all(entries.map(({ id }) => this.cache.peek(id)?.keys ?? this.#readOnce(id)));
    this.#checkNotDeleted();
    return blocks;
  }

  #readOnce(id: number): Promise<readonly string[]> {
    const reading = this.#reading.get(id) ?? this.store.read(id).finally(() => this.#reading.delete(id));
    this.#reading.set(id, reading);
    return reading;
  }

  #newEntry(from: string, keys: readonly string[], writes: StoredBlock[]): Entry {
    const id = this.store.nextId();
    writes.push({ id, keys });
    return { id, from, count: keys.length, changes: undefined };
  }

  #withChanges({ id, changes, count }: Entry, known: readonly string[]): readonly string[] {
    const cached = this.cache.peek(id);
    if (cached?.isCurrent === true) return cached.keys;
    const keys = changes === undefined ? known : applyChanges(known, changes);
    if (this.isBuilt && keys.length !== count) throw new StoreError('a block of a score index has the wrong size');
    return keys;
  }

  #takeChanges(entry: Entry): ReadonlyMap<string, boolean> {
    const { changes = new Map<string, boolean>() } = entry;
    entry.changes = undefined;
    this.#changed.delete(entry);
    this.#due.delete(entry);
    this.#emptied.delete(entry);
    for (const { length } of changes.keys()) this.#charge(-ENTRY_BYTES - length);
    return changes;
  }

  #charge(bytes: number): void {
    this.changeBytes += bytes;
    this.total.changeBytes += bytes;
  }

  #checkNotDeleted(): void {
    if (this.#isDeleted) throw new StoreError('the score index was deleted');
  }

  /** After a failure, all later work fails too. */
  #inTurn(write: () => Promise<void>): Promise<void> {
    const result = this.#queue.then(write);
    this.#queue = this.#written = result;
    return result;
  }

  #betweenWrites<T>(read: () => Promise<T>): Promise<T> {
    const result = this.#written.then(read);
    // Keep no page in memory.
    this.#queue = Promise.all([this.#queue, result]).then(() => undefined);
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
