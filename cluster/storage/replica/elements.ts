/**
 * The elements of collections that a replica holds, in their order and counted: rows of the store, and those in memory that it lacks so far.
 */

import type { Clock } from '../../ports/clock.js';
import { type Store, StoreError, type StoreWrite } from '../../ports/store.js';
import { type Address, compareMarks, elementName, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { dotAt, newestDot, newestLiveSibling, siblingsOffset, versionFingerprint } from '../../versioning/encoded.js';
import { withoutExpired } from '../../versioning/expired.js';
import type { Dot, VersionVector } from '../../versioning/object.js';
import { isHidden } from '../../versioning/rows-ahead.js';
import type { Entry } from '../cache/entry.js';
import { ENTRY_OVERHEAD_BYTES } from '../cache/limits.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { isLiveRecord, recordFault } from '../cache/record.js';
import type { RecordObserver } from '../cache/record-observer.js';
import type { ChangedRows } from '../counts/changed-rows.js';
import { type Collections, type Extent, type HiddenRows, termOf } from '../counts/collections.js';
import { isPlain, moreIn } from '../counts/runs.js';
import type { Summary } from '../counts/tally.js';
import type { Watermarks } from '../counts/watermarks.js';
import { MergedRows } from '../disk/fresh-rows.js';
import { dataKey, STORAGE_KIND, storageKey, storedAddress, storedDb } from '../disk/layout.js';
import { ELEMENTS_AT_ONCE_MIN, PAGE_ROWS_MAX, SCAN_ROWS, UNSETTLED_ELEMENTS_MAX } from './limits.js';

/** Elements by name. */
export interface ElementRange {
  /** The first name that may be in it; absent: any. */
  readonly from?: string;
  /** The first name behind it; absent: none. */
  readonly to?: string;
  /** Whether the last one comes first. */
  readonly isBack?: boolean;
  /** Whether hidden ones are left out. */
  readonly isShown?: boolean;
  /** How many elements are wanted at most, from 1 on. */
  readonly most: number;
}

export interface Element {
  readonly name: string;
  /** The note may follow its bytes. */
  readonly object: ObjectBytes;
}

interface Parts {
  readonly clock: Clock;
  readonly store: Store;
  readonly cache: ObjectCache;
  readonly watermarks: Watermarks;
  readonly collections: Collections;
  /** Has in memory what a crash has left of the partition in the journal. */
  readonly bringIn: (partition: Partition) => void;
  /** The same over several ticks, and sorts the partition's elements in memory. Undefined: that is done. */
  readonly restored: (partition: Partition) => Promise<void> | undefined;
}

/** Nothing has expired before that. */
const NEVER_MS = 0;
/** Stands for a plain row in memory that lives, where nobody wants to see it: its fingerprint, and the dot of its last write. */
const FINGERPRINT_BYTES = 4;
const MARK_BYTES = 20;

export class Elements {
  readonly #parts: Parts;
  readonly #walker: Entry;
  /** Counts that are under way, by the name of the owner's address. */
  readonly #counts = new Map<string, Promise<void>>();

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#walker = parts.cache.table.walker();
  }

  /**
   * The first elements of a range, or the last ones, as they are at the call, without what is flushed meanwhile. It takes as long as there
   * are elements to give, and deleted ones between them; not those at the ends of the collection. Where thousands were deleted just now,
   * what is behind them is given as it is a little later. Rejects with `StoreError`.
   */
  async read(owner: Address, range: ElementRange): Promise<Element[]> {
    const elements: Element[] = [];
    const restored = this.#parts.restored(owner.partition);
    if (restored !== undefined) await restored;
    const nowMs = this.#parts.clock.nowMs();
    let rest: ElementRange | undefined = range;
    while (rest !== undefined && elements.length < range.most) {
      const next: ElementRange = { ...rest, most: range.most - elements.length };
      rest = await this.#walk(owner, next, nowMs, Buffer.from, (name, record) => {
        elements.push({ name, object: withoutExpired(record, nowMs) });
        return elements.length < range.most;
      });
    }
    return elements;
  }

  /**
   * As `read`, but it ends early after many deleted elements. `next`: the name at which to go on. Undefined: there
   * are no more.
   */
  async page(owner: Address, from: string, most: number): Promise<{ elements: Element[]; next: string | undefined }> {
    const elements: Element[] = [];
    await this.#parts.restored(owner.partition);
    const nowMs = this.#parts.clock.nowMs();
    const take = (name: string, record: Buffer): boolean =>
      elements.push({ name, object: withoutExpired(record, nowMs) }) < most;
    const rest = await this.#walk(owner, { from, most }, nowMs, Buffer.from, take, PAGE_ROWS_MAX);
    return { elements, next: elements.length < most ? rest?.from : `${elements[most - 1].name}\0` };
  }

  /** The key's own row hides the elements whose last write `hidden` has seen: they do not count. */
  hide(owner: Address, hidden: VersionVector): void {
    this.#parts.collections.hideByHead(owner, hidden);
  }

  /**
   * How many elements live that are not hidden, with those that have expired in the last seconds. Where nobody knows, because the node has just
   * started or the database was flushed, they are counted once. Rejects with `StoreError`.
   */
  async count(owner: Address): Promise<number> {
    return (await this.summary(owner)).count;
  }

  /** As `count`, with the sum that tells whether another replica has the same. */
  async summary(owner: Address): Promise<Summary> {
    for (;;) {
      const known = this.#parts.collections.summary(owner);
      if (known !== undefined) return known;
      const count = this.#counts.get(owner.name) ?? this.#count(owner).finally(() => this.#counts.delete(owner.name));
      this.#counts.set(owner.name, count);
      await count;
    }
  }

  async #count(owner: Address): Promise<void> {
    const restored = this.#parts.restored(owner.partition);
    if (restored !== undefined) await restored;
    await this.#walk(owner, { most: Number.POSITIVE_INFINITY }, NEVER_MS, markOf, () => true);
  }

  /** The collections that have elements here. */
  owners(): Address[] {
    return this.#parts.collections.owners();
  }

  /** The collections that have lost their last element here since the last call. */
  takeEmptied(): readonly Address[] {
    return this.#parts.collections.takeEmptied();
  }

  /** Whether there are hidden elements, as far as is known. */
  areHidden(owner: Address): boolean {
    const { collections } = this.#parts;
    return collections.count(owner) !== collections.summary(owner)?.count;
  }

  /** What deleted collections have left at this replica. */
  hiddenRows(): HiddenRows {
    return this.#parts.collections.hiddenRows();
  }

  /** About how many bytes the rows of a collection take, without hidden ones. */
  bytesOf(owner: Address): number {
    return this.#parts.collections.bytesOf(owner);
  }

  /** The summary as it is now, if it is known. */
  knownSummary(owner: Address): Summary | undefined {
    return this.#parts.collections.summary(owner);
  }

  /** Of a list or a stream, as it is now. Undefined: only a reader of all rows can tell. */
  extent(owner: Address, flushedUpTo: number): Extent | undefined {
    return this.#parts.collections.extent(owner, flushedUpTo);
  }

  /** From now on `names` gets the rows of the collection that change here, instead of what was given before with the same `isAhead`. */
  follow(owner: Address, names: ChangedRows, isAhead = false): void {
    this.#parts.collections.follow(owner, names, isAhead);
  }

  /** Whether `names` has all rows that have changed since `follow`. */
  isFollowed(owner: Address, names: ChangedRows): boolean {
    return this.#parts.collections.isFollowed(owner, names);
  }

  /** The newest writes of elements that live or were written since the start, by actor. All of them once the summary is known. */
  clock(owner: Address): VersionVector {
    return this.#parts.collections.clock(owner);
  }

  /** `observer`, which hears all that is there, with a count of elements beside it. */
  counting(observer: RecordObserver): Pick<RecordObserver, 'begin' | 'found' | 'complete' | 'suspend'> {
    const { collections } = this.#parts;
    return {
      begin: (partition) => {
        observer.begin(partition);
        collections.begin(partition);
      },
      found: (address, record) => {
        observer.found(address, record);
        if (!isElement(address)) return;
        const living = this.#living(address.db, record);
        const bytes = ENTRY_OVERHEAD_BYTES + address.key.length + record.length;
        collections.wrote(address, newestDot(record), living !== undefined, bytes);
        if (living === undefined) return;
        collections.noteRun(address, newestDot(living), living);
        collections.found(address, versionFingerprint(living), moreIn(living));
      },
      complete: (partition) => {
        observer.complete(partition);
        collections.complete(partition);
      },
      suspend: (partition) => {
        observer.suspend(partition);
        collections.suspend(partition);
      },
    };
  }

  /**
   * Passes on the elements of a range that live and have not expired by `nowMs`, until `take` returns false. Those in memory are copied by
   * `copy` at once. What this tells of the whole collection is noted. Resolves to the rest of the range, if it has not read all of it.
   * `rowsMax`: about so many rows are looked at, on the way forward.
   */
  async #walk(
    owner: Address,
    range: ElementRange,
    nowMs: number,
    copy: (record: Buffer) => Buffer,
    take: (name: string, record: Buffer) => boolean,
    rowsMax = Number.POSITIVE_INFINITY,
  ): Promise<ElementRange | undefined> {
    const { from = '', to, isBack = false, isShown = false, most } = range;
    const { bringIn, collections, store } = this.#parts;
    bringIn(owner.partition);
    if (collections.count(owner) === 0) return undefined;
    const { first, last } = collections.span(owner) ?? {};
    const isFromFirst = from === '' || (first !== undefined && from <= first);
    const isToLast = to === undefined || (last !== undefined && to > last);
    const low = owner.element(isFromFirst ? (first ?? '') : from);
    const behindLast = last === undefined ? owner.behindElements() : owner.element(`${last}\0`);
    const high = isToLast ? behindLast : owner.element(to);
    if (compareMarks(low, high) >= 0) return undefined;
    // No other turn of the event loop may run between these and the snapshot of the store.
    const read = collections.read(owner);
    // Of all elements their clock is known then, too.
    const isCounted = collections.summary(owner) !== undefined;
    const wants = (dot: Dot): boolean => !isShown || !isHidden(read.hidden, dot);
    const { writes, end, cutAt } = this.#unsettled(low, high, isBack, most, nowMs, wants, copy);
    const scan = store.scan(isBack && end ? end : dataKey(low), !isBack && end ? behind(end) : dataKey(high), isBack);
    const rows = new MergedRows((count) => scan.next(count), writes, isBack);
    const all = { count: 0, sum: 0, more: 0 };
    const shown = { ...all };
    let nearest: string | undefined;
    let farthest: string | undefined;
    let isRead = false;
    try {
      let size = Math.min(SCAN_ROWS, Math.max(ELEMENTS_AT_ONCE_MIN, most));
      for (let looked = 0; !isRead; ) {
        const found = await rows.take(size);
        for (const { key, value } of found) {
          const isMark = value.length === MARK_BYTES;
          const record = isMark ? value : this.#living(storedDb(key), soundRecord(key, value));
          if (record === undefined) continue;
          const address = storedAddress(key);
          const name = elementName(address);
          const dot = isMark ? dotAt(record, FINGERPRINT_BYTES) : newestDot(record);
          if (!isCounted) {
            const term = termOf(address, isMark ? record.readUInt32LE(0) : versionFingerprint(record));
            if (!isMark) collections.wrote(address, dot, true);
            if (!isMark) collections.noteRun(address, dot, record);
            const more = isMark ? 0 : moreIn(record);
            countIn(all, term, more);
            if (!isHidden(read.hidden, dot)) countIn(shown, term, more);
          }
          nearest ??= name;
          farthest = name;
          const isWanted = wants(dot) && (isMark || newestLiveSibling(record, nowMs) >= 0);
          if (isWanted && !take(name, record)) return undefined;
        }
        isRead = found.length < size;
        looked += size;
        if (!isRead && looked >= rowsMax)
          return { ...range, from: `${elementName(storedAddress(found[size - 1].key))}\0` };
        size = Math.min(SCAN_ROWS, 2 * size);
      }
    } finally {
      await scan.close();
      const isAll = isRead && end === undefined;
      // Where nothing was found, nothing lives up to where it has read.
      const reached = isRead ? (cutAt ?? (isBack ? from : to)) : undefined;
      const [least, greatest] = isBack ? [farthest, nearest ?? reached] : [nearest ?? reached, farthest];
      collections.end(owner, read, {
        all: !isCounted && isAll && isFromFirst && isToLast ? all : undefined,
        shown,
        first: isFromFirst && (isAll || !isBack) ? least : undefined,
        last: isToLast && (isAll || isBack) ? greatest : undefined,
      });
    }
    if (cutAt === undefined) return undefined;
    // Where none was found, the next part begins at the last one that was looked at, as the collection does now.
    const isBehind = isBack === (nearest === undefined);
    const next = isBehind ? `${cutAt}\0` : cutAt;
    return isBack ? { ...range, to: next } : { ...range, from: next };
  }

  /**
   * Those in memory that the store may lack. `end`: the storage key of the last one, if there may be more, because as many live as are
   * wanted, or because too many do not; then it is `cutAt` this name.
   */
  #unsettled(
    low: Address,
    high: Address,
    isBack: boolean,
    most: number,
    nowMs: number,
    wants: (dot: Dot) => boolean,
    copy: (record: Buffer) => Buffer,
  ): { writes: StoreWrite[]; end?: Buffer; cutAt?: string } {
    const { cache, collections } = this.#parts;
    const writes: StoreWrite[] = [];
    let left = most;
    for (const id of cache.elements.between(low, high, isBack)) {
      const { db, key: rowKey, partition, record } = cache.table.moveTo(id, this.#walker);
      const living = this.#living(db, record);
      const key = storageKey(STORAGE_KIND.data, partition, db, rowKey);
      writes.push({ key, value: living && copy(living) });
      if (living !== undefined) {
        const dot = newestDot(living);
        collections.wrote({ partition, db, key: rowKey }, dot, true);
        if (wants(dot) && newestLiveSibling(living, nowMs) >= 0 && --left === 0) return { writes, end: key };
      }
      if (writes.length === UNSETTLED_ELEMENTS_MAX && most < Number.POSITIVE_INFINITY) {
        return { writes, end: key, cutAt: elementName(storedAddress(key)) };
      }
    }
    return { writes };
  }

  /** What flushes have left of an element, if that lives. */
  #living(db: number, record: Buffer | undefined): Buffer | undefined {
    const left = record && this.#parts.watermarks.survivorsOf(db, record);
    return left !== undefined && isLiveRecord(left) ? left : undefined;
  }
}

/** Throws `StoreError` if it is damaged: a range without it would be wrong. */
function soundRecord(key: Buffer, record: Buffer): Buffer {
  const fault = recordFault(record);
  if (fault === undefined) return record;
  throw new StoreError(`the row ${key.toString('hex')} is damaged: ${fault}`);
}

function countIn(counted: { count: number; sum: number; more: number }, term: number, more: number): void {
  counted.count++;
  counted.sum ^= term;
  counted.more += more;
}

function markOf(record: Buffer): Buffer {
  if (!isPlain(record)) return Buffer.from(record);
  const mark = Buffer.alloc(MARK_BYTES);
  mark.writeUInt32LE(versionFingerprint(record), 0);
  record.copy(mark, FINGERPRINT_BYTES, siblingsOffset(record));
  return mark;
}

function behind(key: Buffer): Buffer {
  return Buffer.concat([key, Buffer.alloc(1)]);
}
