import type { Store, StoreRow } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import { compareCursors, DB_COUNT, isElement, type KeyCursor } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import type { Watermarks } from '../counts/watermarks.js';
import { STORAGE_KIND, storageBound, storageKey } from '../disk/layout.js';
import type { WriteQueue } from '../journal/write-queue.js';
import { PENDING_PER_PART } from './limits.js';
import { type ScannedRow, scanMerged, type TakeRows } from './partition-scan.js';
import type { StoreDamage } from './store-damage.js';

/** The first entries of a range that may be newer than their store rows. */
interface PendingEntries {
  readonly entries: readonly Entry[];
  /** The key to resume at, if there are more entries. */
  readonly rest: KeyCursor | undefined;
}

/**
 * Reads everything that a node holds of a partition: the rows of the store, combined with newer records from memory.
 */
export class ReplicaScans {
  readonly #store: Store;
  readonly #world: Pick<World, 'timers'>;
  readonly #cache: ObjectCache;
  readonly #queue: WriteQueue;
  readonly #watermarks: Watermarks;
  readonly #damage: StoreDamage;
  readonly #restore: (partition: Partition) => void;

  /** `restore` loads a partition's journaled records into the cache after a crash. */
  constructor(
    store: Store,
    world: Pick<World, 'timers'>,
    cache: ObjectCache,
    queue: WriteQueue,
    watermarks: Watermarks,
    damage: StoreDamage,
    restore: (partition: Partition) => void,
  ) {
    this.#store = store;
    this.#world = world;
    this.#cache = cache;
    this.#queue = queue;
    this.#watermarks = watermarks;
    this.#damage = damage;
    this.#restore = restore;
  }

  /**
   * Passes a partition's records to `takeRows` in batches, in (db, key) order, starting past `after` if given. Includes
   * tombstones and excludes flushed data. If many records are not checkpointed yet, the scan uses several successive
   * snapshots. Skips damaged rows, and reports them to `StoreDamage`. Rejects with `StoreError`.
   */
  scanPartition(partition: Partition, takeRows: TakeRows, after?: KeyCursor): Promise<void> {
    const from = after === undefined ? { db: 0, key: '' } : keyAfter(after);
    return this.#scan(partition, from, { db: 2 * DB_COUNT, key: '' }, takeRows);
  }

  /** As `scanPartition`, for the keys of one database that begin with `prefix`. It may omit tombstones. */
  scanDatabase(partition: Partition, db: number, takeRows: TakeRows, prefix = ''): Promise<void> {
    return this.#scan(partition, { db, key: prefix }, endOfPrefix(db, prefix), takeRows, true);
  }

  /** Entries of a partition that the store may not have yet. */
  pendingOf(partition: Partition): Entry[] {
    const { elements, table } = this.#cache;
    const pending: Entry[] = [];
    this.#queue.forEachPending(partition, ({ id }) => pending.push(table.at(id)));
    for (const id of elements.of(partition)) pending.push(table.at(id));
    return pending;
  }

  /**
   * Scans in parts, because a partition with a large collection can have hundreds of thousands of uncheckpointed
   * entries.
   */
  async #scan(
    partition: Partition,
    from: KeyCursor,
    to: KeyCursor,
    takeRows: TakeRows,
    skipsTombstones = false,
  ): Promise<void> {
    const store = { scan: (low: Buffer, high: Buffer) => this.#store.scan(low, high, false, skipsTombstones) };
    const survivors = (db: number, record: Buffer): Buffer | undefined => this.#watermarks.survivorsOf(db, record);
    const bound = ({ db, key }: KeyCursor): Buffer =>
      key === '' ? storageBound(STORAGE_KIND.data, partition, db) : storageKey(STORAGE_KIND.data, partition, db, key);
    const isDamaged = (row: StoreRow): boolean => this.#damage.inspect(partition, row) !== undefined;
    let isWanted = true;
    let part = 0;
    const take = async (rows: readonly ScannedRow[]): Promise<boolean> => {
      isWanted = await takeRows(rows, part);
      return isWanted;
    };
    this.#restore(partition);
    for (let begin: KeyCursor | undefined = from; begin !== undefined && isWanted;) {
      const sorting = isElement(to) ? this.#cache.elements.prepare(partition, this.#world.timers) : undefined;
      if (sorting !== undefined) await sorting;
      // Do not yield to the event loop between here and the store snapshot.
      const { entries, rest }: PendingEntries = this.#pending(partition, begin, to);
      await scanMerged(store, isDamaged, bound(begin), bound(rest ?? to), entries, take, survivors);
      begin = rest;
      part++;
    }
  }

  /** Collects top-level keys first, then elements, which are already sorted. */
  #pending(partition: Partition, from: KeyCursor, to: KeyCursor): PendingEntries {
    const { elements, table } = this.#cache;
    const found = from.db < DB_COUNT ? this.#pendingKeys(partition, from, to) : { entries: [], rest: undefined };
    if (found.rest !== undefined) return found;
    const entries = [...found.entries];
    for (const id of elements.between({ partition, ...from }, { partition, ...to }, false)) {
      const entry = table.at(id);
      if (entries.length >= PENDING_PER_PART) return { entries, rest: { db: entry.db, key: entry.key } };
      entries.push(entry);
    }
    return { entries, rest: undefined };
  }

  #pendingKeys(partition: Partition, from: KeyCursor, to: KeyCursor): PendingEntries {
    let first: (KeyCursor & { readonly id: number })[] = [];
    let rest: KeyCursor | undefined;
    const trim = (): void => {
      first.sort(compareCursors);
      rest = first[PENDING_PER_PART] ?? rest;
      first = first.slice(0, PENDING_PER_PART);
    };
    this.#queue.forEachPending(partition, ({ id, db, key }) => {
      const mark = { id, db, key };
      if (compareCursors(mark, from) < 0 || compareCursors(mark, rest ?? to) >= 0) return;
      if (first.push(mark) === 2 * PENDING_PER_PART) trim();
    });
    trim();
    return { entries: first.map(({ id }) => this.#cache.table.at(id)), rest };
  }
}

/** Returns the smallest key greater than the given one. */
function keyAfter({ db, key }: KeyCursor): KeyCursor {
  return { db, key: `${key}\0` };
}

/** Returns the smallest key greater than all that begin with `prefix`. */
function endOfPrefix(db: number, prefix: string): KeyCursor {
  let last = prefix.length - 1;
  while (prefix[last] === '\xff') last--;
  if (last < 0) return { db: db + 1, key: '' };
  return { db, key: prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1) };
}
