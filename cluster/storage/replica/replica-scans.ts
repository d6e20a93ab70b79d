import type { Store } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import { compareMarks, DB_COUNT, isElement, type KeyMark } from '../../ring/address.js';
import { type Partition, partitionOf, type Slot, slotOf } from '../../ring/slots.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { isLiveRecord } from '../cache/record.js';
import type { Watermarks } from '../counts/watermarks.js';
import { STORAGE_KIND, storageBound, storageKey } from '../disk/layout.js';
import type { WriteQueue } from '../journal/write-queue.js';
import { UNSETTLED_A_PART } from './limits.js';
import { type ScannedRow, scanMerged, type TakeRows } from './partition-scan.js';

/** The first entries of a range that the store may lack. */
interface Unsettled {
  readonly entries: readonly Entry[];
  /** Where the others begin, if there are more. */
  readonly rest: KeyMark | undefined;
}

/**
 * Reads everything that a node holds of a partition: the rows of the store, combined with newer records from memory.
 */
export class ReplicaScans {
  readonly #store: Store;
  readonly #world: Pick<World, 'log' | 'timers'>;
  readonly #cache: ObjectCache;
  readonly #queue: WriteQueue;
  readonly #watermarks: Watermarks;
  readonly #bringIn: (partition: Partition) => void;
  readonly #partitionCount: number;

  /** `bringIn` has in memory what a crash has left of the partition in the journal. */
  constructor(
    store: Store,
    world: Pick<World, 'log' | 'timers'>,
    cache: ObjectCache,
    queue: WriteQueue,
    watermarks: Watermarks,
    bringIn: (partition: Partition) => void,
    partitionCount: number,
  ) {
    this.#store = store;
    this.#world = world;
    this.#cache = cache;
    this.#queue = queue;
    this.#watermarks = watermarks;
    this.#bringIn = bringIn;
    this.#partitionCount = partitionCount;
  }

  /**
   * Passes on all records of a partition, in the order of (db, key), some at a time. It includes tombstones and excludes flushed data. With
   * `after` it begins behind this key. Where the store lacks very many, those that come later are as they are a little later. Rejects with
   * `StoreError`.
   */
  scanPartition(partition: Partition, takeRows: TakeRows, after?: KeyMark): Promise<void> {
    const from = after === undefined ? { db: 0, key: '' } : behind(after);
    return this.#scan(partition, from, { db: 2 * DB_COUNT, key: '' }, takeRows);
  }

  /** As `scanPartition`, for one database. */
  scanDatabase(partition: Partition, db: number, takeRows: TakeRows): Promise<void> {
    return this.#scan(partition, { db, key: '' }, { db: db + 1, key: '' }, takeRows);
  }

  /** Up to `count` live keys of a slot, in order. Rejects with `StoreError`. */
  async keysInSlot(db: number, slot: Slot, count: number): Promise<string[]> {
    const keys: string[] = [];
    if (count <= 0) return keys;
    await this.#scanSlot(db, slot, (key) => keys.push(key) < count);
    return keys;
  }

  /** The number of live keys of a slot. Rejects with `StoreError`. */
  async countKeysInSlot(db: number, slot: Slot): Promise<number> {
    let count = 0;
    await this.#scanSlot(db, slot, () => {
      count++;
      return true;
    });
    return count;
  }

  /** Entries of a partition that the store may not have yet. */
  unsettledOf(partition: Partition): Entry[] {
    const { elements, table } = this.#cache;
    const unsettled: Entry[] = [];
    this.#queue.forEachUnsettled(partition, ({ id }) => unsettled.push(table.at(id)));
    for (const id of elements.of(partition)) unsettled.push(table.at(id));
    return unsettled;
  }

  /** In parts, because a partition with a large collection has hundreds of thousands of entries that the store lacks. */
  async #scan(partition: Partition, from: KeyMark, to: KeyMark, takeRows: TakeRows): Promise<void> {
    const shown = (db: number, record: Buffer): Buffer | undefined => this.#watermarks.survivorsOf(db, record);
    const bound = ({ db, key }: KeyMark): Buffer =>
      key === '' ? storageBound(STORAGE_KIND.data, partition, db) : storageKey(STORAGE_KIND.data, partition, db, key);
    let isWanted = true;
    let part = 0;
    const take = async (rows: readonly ScannedRow[]): Promise<boolean> => {
      isWanted = await takeRows(rows, part);
      return isWanted;
    };
    this.#bringIn(partition);
    for (let begin: KeyMark | undefined = from; begin !== undefined && isWanted; ) {
      const sorting = isElement(to) ? this.#cache.elements.prepare(partition, this.#world.timers) : undefined;
      if (sorting !== undefined) await sorting;
      // No other turn of the event loop may run between this and the snapshot of the store.
      const { entries, rest }: Unsettled = this.#unsettled(partition, begin, to);
      await scanMerged(this.#store, this.#world.log, bound(begin), bound(rest ?? to), entries, take, shown);
      begin = rest;
      part++;
    }
  }

  /** Elements, which come behind all other keys, are in order already. */
  #unsettled(partition: Partition, from: KeyMark, to: KeyMark): Unsettled {
    const { elements, table } = this.#cache;
    const found = from.db < DB_COUNT ? this.#unsettledKeys(partition, from, to) : { entries: [], rest: undefined };
    if (found.rest !== undefined) return found;
    const entries = [...found.entries];
    for (const id of elements.between({ partition, ...from }, { partition, ...to }, false)) {
      const entry = table.at(id);
      if (entries.length >= UNSETTLED_A_PART) return { entries, rest: { db: entry.db, key: entry.key } };
      entries.push(entry);
    }
    return { entries, rest: undefined };
  }

  #unsettledKeys(partition: Partition, from: KeyMark, to: KeyMark): Unsettled {
    let first: (KeyMark & { readonly id: number })[] = [];
    let rest: KeyMark | undefined;
    const cut = (): void => {
      first.sort(compareMarks);
      rest = first[UNSETTLED_A_PART] ?? rest;
      first = first.slice(0, UNSETTLED_A_PART);
    };
    this.#queue.forEachUnsettled(partition, ({ id, db, key }) => {
      const mark = { id, db, key };
      if (compareMarks(mark, from) < 0 || compareMarks(mark, rest ?? to) >= 0) return;
      if (first.push(mark) === 2 * UNSETTLED_A_PART) cut();
    });
    cut();
    return { entries: first.map(({ id }) => this.#cache.table.at(id)), rest };
  }

  async #scanSlot(db: number, slot: Slot, takeKey: (key: string) => boolean): Promise<void> {
    const partition = partitionOf(slot, this.#partitionCount);
    await this.scanDatabase(partition, db, (rows) => {
      for (const { address, record } of rows) {
        const { key } = address;
        if (!isLiveRecord(record) || slotOf(Buffer.from(key, 'latin1')) !== slot) continue;
        if (!takeKey(key)) return false;
      }
      return true;
    });
  }
}

/** The first place behind a key. */
function behind({ db, key }: KeyMark): KeyMark {
  return { db, key: `${key}\0` };
}
