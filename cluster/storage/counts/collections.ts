/**
 * What a replica knows of collections whose elements have rows of their own: how many elements live, and before and behind which none does.
 * So nobody reads a million rows to count them, or passes a million deleted ones at the end of a queue. Two replicas whose sums are the
 * same have the same elements, in the same versions.
 *
 * A count begins with what was found in a snapshot: by the warm-up, for a whole partition, or by a reader of one collection. From the
 * snapshot on each change is added.
 *
 * Deleted collections leave rows under their key until a sweep has deleted them. The key's own row hides them. They are counted too, because
 * somebody has to delete them, but not in what replicas compare. Rows that wait for their head (`cluster/versioning/rows-ahead.ts`) have a count of their own:
 * when the head comes, nobody has to read them.
 */
import {
  Address,
  addressName,
  DB_COUNT,
  elementName,
  isElementOf,
  type KeyMark,
  NO_ADDRESS,
  nameAt,
  ownerOf,
  parseAddressName,
  type RowMark,
} from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ActorId } from '../../versioning/actor.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { covers, type Dot, hasSeen, type VersionVector } from '../../versioning/object.js';
import { isHidden, waits } from '../../versioning/rows-ahead.js';
import type { ChangedRows } from './changed-rows.js';
import type { KeptCount } from './kept-counts.js';
import { KEPT_COLLECTIONS_MAX, KEPT_ROWS_MIN } from './limits.js';
import { isPlain, NotedRuns } from './runs.js';
import { type Counted, type Summary, Tally } from './tally.js';

/** Of a list or a stream: the rows that live and are not hidden, their elements, and the reach of its runs (`runs.ts`). */
export interface Extent {
  readonly rows: number;
  readonly elements: number;
  readonly reach: number;
}

/** Rows that are hidden for good and wait for the sweep, and about how many bytes they take. */
export interface HiddenRows {
  readonly rows: number;
  readonly bytes: number;
}

const UNCOUNTED = 0;
const COUNTING = 1;
const COUNTED = 2;
const NOTHING: VersionVector = new Map();
const EMPTY: Summary = { count: 0, sum: 0 };

/** Names: from the least to the greatest. Undefined: none, or not known. */
interface Span {
  first: string | undefined;
  last: string | undefined;
}

/** What a reader has found. */
interface Found extends Readonly<Span> {
  readonly all: Counted | undefined;
  readonly shown: Counted;
}

class Collection implements Span {
  /** All elements, hidden ones too. */
  readonly all = new Tally();
  /** Those that are not hidden. The same as `all` while nothing is. */
  shown = this.all;
  /** What the key's own row hides: elements whose last write this has seen. */
  hidden: VersionVector = NOTHING;
  /** The newest writes of all that has changed, by actor. */
  readonly clock = new Map<ActorId, number>();
  /** No element that is shown was written before these, by actor. */
  readonly oldest = new Map<ActorId, number>();
  /** Undefined: all rows were plain. */
  runs: NotedRuns | undefined;
  /** Those that wait for their head, and were all written as this dot. */
  ahead: { readonly dot: Dot; readonly tally: Tally } | undefined;
  /** No element lives outside. */
  first: string | undefined;
  last: string | undefined;
  /** For the warm-up: what it has found, and whom to tell that. */
  warmed: (had: Counted, flushes: number) => void = this.all.snapshot();
  found = 0;
  sumFound = 0;
  moreFound = 0;
  /** How often the database had been flushed when the warm-up began to look. */
  flushes: number;
  readonly reads = new Set<CollectionRead>();
  /** These get the names of the rows that change: one for commands, and one for who opens the collection ahead of them. */
  changed: ChangedRows | undefined;
  changedAhead: ChangedRows | undefined;
  /** The living rows that were written or found since the start, and their bytes. */
  weighed = 0;
  weighedBytes = 0;

  constructor(flushes: number) {
    this.flushes = flushes;
  }

  /** About how many bytes so many of its rows take. */
  bytesOf(rows: number): number {
    return this.weighed === 0 ? 0 : (rows * this.weighedBytes) / this.weighed;
  }
}

/** A collection that is being read, from a snapshot of the moment at which this was made. */
class CollectionRead implements Span {
  /** What is hidden from its readers. */
  readonly hidden: VersionVector;
  readonly hadAll: (had: Counted, flushes: number) => void;
  readonly hadShown: (had: Counted, flushes: number) => void;
  /** What has come to life since. */
  first: string | undefined;
  last: string | undefined;

  constructor(
    readonly collection: Collection,
    readonly flushes: number,
  ) {
    this.hidden = collection.hidden;
    this.hadAll = collection.all.snapshot();
    const { all, shown } = collection;
    this.hadShown = shown === all ? () => undefined : shown.snapshot();
    collection.reads.add(this);
  }
}

export class Collections {
  /** By partition, then by the name of the owner's address. */
  readonly #collections: (Map<string, Collection> | undefined)[];
  readonly #states: Uint8Array;
  /** How often each database was flushed since the start. */
  readonly #flushes = new Uint32Array(DB_COUNT);
  /** Those that have lost their last element, by the name of the owner's address. */
  #emptied = new Map<string, Address>();
  /** What the last call of `takeEmptied` has given. */
  #taken: readonly Address[] = [];
  /** Those that may have hidden rows, each with its database. */
  readonly #hiding = new Map<Collection, number>();
  #lastOwner = NO_ADDRESS;
  #lastElement: RowMark = NO_ADDRESS;
  /** The collection of `#lastOwner`. */
  #lastCollection: Collection | undefined;

  constructor(partitionCount: number) {
    this.#collections = new Array(partitionCount).fill(undefined);
    this.#states = new Uint8Array(partitionCount);
  }

  /** How many elements live, hidden ones too, and expired ones until they are let go of. Undefined: somebody has to count them. */
  count(owner: Address): number | undefined {
    const collection = this.#collections[owner.partition]?.get(owner.name);
    if (collection === undefined) return this.#isNoted(owner.partition) ? 0 : undefined;
    return collection.all.count(this.#flushesOf(owner));
  }

  /** How many elements live that are not hidden, and their sum. Undefined: somebody has to count them. */
  summary(owner: Address): Summary | undefined {
    const collection = this.#collections[owner.partition]?.get(owner.name);
    if (collection === undefined) return this.#isNoted(owner.partition) ? EMPTY : undefined;
    return this.count(owner) === 0 ? EMPTY : collection.shown.summary(this.#flushesOf(owner));
  }

  /**
   * The key's own row hides the elements whose last write `hidden` has seen. Where these are all, or no others than before, nobody has to count
   * the rest.
   */
  hide(owner: RowMark, hidden: VersionVector): void {
    const collection = this.#collections[owner.partition]?.get(addressName(owner.db, owner.key));
    if (collection === undefined) return;
    const { all, shown, hidden: before, clock, oldest } = collection;
    const isMore = covers(hidden, before);
    if (isMore && covers(before, hidden)) return;
    collection.hidden = hidden;
    this.#hiding.set(collection, owner.db);
    const flushes = this.#flushesOf(owner);
    const known = shown.counted(flushes);
    const hidesNoOther = [...oldest].every(([actor, counter]) => !hasSeen(hidden, { actor, counter }));
    const awaited = [...clock].filter(([actor, counter]) => {
      const dot = { actor, counter };
      return waits(before, dot) && !waits(hidden, dot);
    });
    if (isMore && known !== undefined && hidesNoOther && awaited.length === 0) {
      if (shown !== all) return;
      collection.shown = new Tally();
      collection.shown.snapshot()(known, flushes);
      return;
    }
    const { ahead } = collection;
    if (ahead !== undefined && !waits(hidden, ahead.dot)) collection.ahead = undefined;
    collection.shown = new Tally();
    // Growth shows the rows that were written ahead, beside those of the elements that have kept their dots.
    const isGrowth = awaited.length === 1 && awaited[0][0] === ahead?.dot.actor && !isHidden(hidden, ahead.dot);
    const added = isGrowth && isMore && hidesNoOther ? ahead.tally.counted(flushes) : undefined;
    if (known !== undefined && added !== undefined && ahead !== undefined) {
      const both = { count: known.count + added.count, sum: known.sum ^ added.sum, more: known.more + added.more };
      collection.shown.snapshot()(both, flushes);
      oldest.set(ahead.dot.actor, ahead.dot.counter);
      return;
    }
    oldest.clear();
    collection.runs?.oldest.clear();
    if (all.count(flushes) === undefined) return;
    if (covers(hidden, clock)) collection.shown.snapshot()(EMPTY, flushes);
    else if (ahead !== undefined && !isHidden(hidden, ahead.dot) && covers(withDot(hidden, ahead.dot), clock)) {
      collection.shown = ahead.tally;
      oldest.set(ahead.dot.actor, ahead.dot.counter);
    }
  }

  /** As `hide`, also before any row is known. Otherwise the rows of a copy would count as still waiting for this head. */
  hideByHead(owner: Address, hidden: VersionVector): void {
    if (!this.#isNoted(owner.partition)) this.#collectionOf(owner.partition, owner);
    this.hide(owner, hidden);
  }

  /** Undefined: only a reader of all rows can tell. */
  extent(owner: Address, flushedUpTo: number): Extent | undefined {
    const collection = this.#collections[owner.partition]?.get(owner.name);
    const counted = collection?.shown.counted(this.#flushesOf(owner));
    const reach = collection?.runs === undefined ? 0 : collection.runs.reach(collection.hidden, flushedUpTo);
    if (counted === undefined || reach === undefined) return undefined;
    return { rows: counted.count, elements: counted.count + counted.more, reach };
  }

  /** About how many bytes the rows take that are not hidden. */
  bytesOf(owner: Address): number {
    const collection = this.#collections[owner.partition]?.get(owner.name);
    return collection?.bytesOf(this.summary(owner)?.count ?? this.count(owner) ?? 0) ?? 0;
  }

  /** Those of all collections, as far as they are counted. */
  hiddenRows(): HiddenRows {
    let [rows, bytes] = [0, 0];
    for (const [collection, db] of this.#hiding) {
      const flushes = this.#flushesOf({ db });
      const all = collection.all.count(flushes);
      const shown = collection.shown.count(flushes);
      if (all !== undefined && shown === undefined) continue;
      const hidden = (all ?? 0) - (shown ?? 0) - (collection.ahead?.tally.count(flushes) ?? 0);
      if (hidden <= 0) this.#hiding.delete(collection);
      else {
        rows += hidden;
        bytes += collection.bytesOf(hidden);
      }
    }
    return { rows, bytes };
  }

  owners(): Address[] {
    const owners: Address[] = [];
    for (const [partition, collections] of this.#collections.entries()) {
      for (const name of collections?.keys() ?? []) {
        const { db, key } = parseAddressName(name);
        const owner = new Address(partition as Partition, db, key);
        if (this.count(owner) !== 0) owners.push(owner);
      }
    }
    return owners;
  }

  /**
   * The collections that have lost their last element since the last call. They may have others by now. Of those without any, the writes are
   * known until the next call.
   */
  takeEmptied(): readonly Address[] {
    for (const owner of this.#taken) {
      const collection = this.#collections[owner.partition]?.get(owner.name);
      if (collection !== undefined) this.#tidy(owner.partition, owner, collection);
    }
    this.#taken = [...this.#emptied.values()];
    this.#emptied = new Map();
    return this.#taken;
  }

  /** The newest writes of elements that live or were written since the start, by actor. All of them once the summary is known. */
  clock(owner: Address): VersionVector {
    return this.#collections[owner.partition]?.get(owner.name)?.clock ?? new Map();
  }

  /** An element was written. `lives`: it was not deleted. `bytes`: what its row takes, if it has just come. */
  wrote(element: RowMark, dot: Dot, lives: boolean, bytes = 0): void {
    const owner = this.#ownerOf(element);
    const collection = this.#collectionOf(element.partition, owner);
    if (lives && bytes > 0) {
      collection.weighed++;
      collection.weighedBytes += bytes;
    }
    const { clock, hidden, oldest } = collection;
    const { actor, counter } = dot;
    if ((clock.get(actor) ?? 0) < counter) {
      if (waits(hidden, dot)) this.#beginAhead(collection, dot, element, owner);
      clock.set(actor, counter);
    }
    if (lives && counter < (oldest.get(actor) ?? Number.POSITIVE_INFINITY) && !isHidden(hidden, dot)) {
      oldest.set(actor, counter);
    }
  }

  /** To follow `wrote` for a row that lives. */
  noteRun(element: RowMark, dot: Dot, row: ObjectBytes): void {
    if (isPlain(row)) return;
    const collection = this.#collectionOf(element.partition, this.#ownerOf(element));
    collection.runs ??= new NotedRuns();
    collection.runs.note(elementName(element), row, !isHidden(collection.hidden, dot));
  }

  /** The first row that waits for this head has come. */
  #beginAhead(collection: Collection, dot: Dot, element: Pick<Address, 'partition'>, owner: KeyMark): void {
    const flushes = this.#flushesOf(owner);
    const tally = new Tally();
    // Otherwise there may be others that nobody has looked at yet.
    if (this.#isNoted(element.partition)) tally.snapshot()(EMPTY, flushes);
    collection.ahead = { dot, tally };
    const { all } = collection;
    if (collection.shown !== all) return;
    const known = all.counted(flushes);
    collection.shown = new Tally();
    if (known !== undefined) collection.shown.snapshot()(known, flushes);
  }

  /** No element lives before `first` or behind `last`, if these are known. */
  span(owner: Address): Readonly<Span> | undefined {
    return this.#collections[owner.partition]?.get(owner.name);
  }

  /** From now on `names` gets the rows that change, instead of what was given before with the same `isAhead`. */
  follow(owner: Address, names: ChangedRows, isAhead: boolean): void {
    const collection = this.#collectionOf(owner.partition, owner);
    if (collection.changedAhead === names) collection.changedAhead = undefined;
    if (isAhead) collection.changedAhead = names;
    else collection.changed = names;
  }

  /** Whether `names` has all rows that have changed since `follow`. */
  isFollowed(owner: Address, names: ChangedRows): boolean {
    const collection = this.#collections[owner.partition]?.get(owner.name);
    return collection?.changed === names || collection?.changedAhead === names;
  }

  /** HOT PATH of elements. One has come to life (1), or has died (-1). `fingerprint`: of its version, which was written as `dot`. `more`: see `Counted`. */
  add(element: RowMark, change: 1 | -1, fingerprint: number, dot: Dot, more = 0): void {
    const owner = this.#ownerOf(element);
    const collection = this.#collectionOf(element.partition, owner);
    const { all, shown, hidden } = collection;
    const flushes = this.#flushesOf(owner);
    if (change === 1) {
      const name = elementName(element);
      if (all.count(flushes) === 0) collection.first = collection.last = name;
      if (collection.first !== undefined && name < collection.first) collection.first = name;
      if (collection.last !== undefined && name > collection.last) collection.last = name;
      if (collection.reads.size > 0) for (const read of collection.reads) widen(read, name);
    }
    const term = termOf(element, fingerprint);
    all.add(change, term, more);
    if (isHidden(hidden, dot)) {
      const { ahead } = collection;
      if (ahead?.dot.counter === dot.counter && ahead.dot.actor === dot.actor) ahead.tally.add(change, term, more);
    } else {
      if (shown !== all) shown.add(change, term, more);
      if (collection.changed?.takes(element) === false) collection.changed = undefined;
      if (collection.changedAhead?.takes(element) === false) collection.changedAhead = undefined;
    }
    if (change === -1 && shown.count(flushes) === 0) {
      this.#emptied.set(owner.name, owner);
    }
    this.#tidy(element.partition, owner, collection);
  }

  /** To be called in the turn in which the snapshot is made. `end` must follow. */
  read(owner: Address): CollectionRead {
    return new CollectionRead(this.#collectionOf(owner.partition, owner), this.#flushesOf(owner));
  }

  /**
   * What the snapshot had: how many elements lived, `shown` of them not hidden by what `read` says, and before or behind which one none did.
   * Undefined: that was not looked at.
   */
  end(owner: Address, read: CollectionRead, found: Found): void {
    const { collection, flushes } = read;
    collection.reads.delete(read);
    if (found.all !== undefined && flushes === this.#flushes[owner.db]) {
      read.hadAll(found.all, flushes);
      read.hadShown(found.shown, flushes);
    }
    if (found.first !== undefined) collection.first = least(found.first, read.first);
    if (found.last !== undefined) collection.last = greatest(found.last, read.last);
    this.#tidy(owner.partition, owner, collection);
  }

  /** The database was flushed. What came to life after that is not told from the rest, so each of its collections has to be counted anew. */
  flushed(db: number): void {
    this.#flushes[db] = (this.#flushes[db] ?? 0) + 1;
    for (const collections of this.#collections) {
      for (const collection of collections?.values() ?? []) collection.changed = collection.changedAhead = undefined;
    }
  }

  /** What is known of long collections, for the next start. The store must have all rows. */
  kept(flushedUpTo: (db: number) => number): KeptCount[] {
    const kept: KeptCount[] = [];
    for (const owner of this.owners()) {
      const collection = this.#collectionOf(owner.partition, owner);
      const { hidden, clock, oldest, first, last, ahead, runs = new NotedRuns() } = collection;
      const [all, shown] = [collection.all, collection.shown].map((tally) => tally.counted(this.#flushesOf(owner)));
      if (all === undefined || shown === undefined || ahead !== undefined || shown.count < KEPT_ROWS_MIN) continue;
      const counts = { all, shown: collection.shown === collection.all ? undefined : shown };
      const rest = { hidden, clock, oldest, first, last, reach: runs.farthest, oldestInRuns: runs.oldest };
      if (kept.push({ owner, flushedUpTo: flushedUpTo(owner.db), ...counts, ...rest }) === KEPT_COLLECTIONS_MAX) break;
    }
    return kept;
  }

  /** Takes one of these, before any row has changed. */
  recall({ owner, all, shown, hidden, clock, oldest, first, last, reach, oldestInRuns }: KeptCount): void {
    const collection = this.#collectionOf(owner.partition, owner);
    const flushes = this.#flushesOf(owner);
    Object.assign(collection, { hidden, first, last, runs: new NotedRuns(reach, new Map(oldestInRuns)) });
    for (const [actor, counter] of clock) collection.clock.set(actor, counter);
    for (const [actor, counter] of oldest) collection.oldest.set(actor, counter);
    collection.all.snapshot()(all, flushes);
    if (shown === undefined) return;
    collection.shown = new Tally();
    collection.shown.snapshot()(shown, flushes);
    this.#hiding.set(collection, owner.db);
  }

  // As a `RecordObserver`, for the warm-up.

  begin(partition: Partition): void {
    this.#states[partition] = COUNTING;
    for (const [name, collection] of this.#collections[partition] ?? []) {
      collection.ahead = undefined;
      collection.warmed = collection.all.snapshot();
      collection.found = 0;
      collection.sumFound = 0;
      collection.moreFound = 0;
      collection.flushes = this.#flushesOf(parseAddressName(name));
    }
  }

  /** An element that lived at `begin`, in the version with this fingerprint. */
  found(element: Address, fingerprint: number, more = 0): void {
    const collection = this.#collectionOf(element.partition, this.#ownerOf(element));
    collection.found++;
    collection.moreFound += more;
    collection.sumFound ^= termOf(element, fingerprint);
  }

  complete(partition: Partition): void {
    this.#states[partition] = COUNTED;
    for (const collection of this.#collections[partition]?.values() ?? []) {
      // Where it was flushed meanwhile, some of what was found is gone.
      const { all, found, sumFound, moreFound, flushes } = collection;
      const sumBefore = all.summary(flushes)?.sum;
      collection.warmed({ count: found, sum: sumFound, more: moreFound }, flushes);
      // The store has lost rows since they were counted.
      const isWrong = sumBefore !== undefined && sumBefore !== all.summary(flushes)?.sum;
      if (isWrong && collection.shown !== all) collection.shown = new Tally();
    }
  }

  suspend(partition: Partition): void {
    this.#states[partition] = UNCOUNTED;
  }

  /** HOT PATH. Mostly that of the element before: its name is then made, and hashed, only once. */
  #ownerOf(element: RowMark): Address {
    const last = this.#lastOwner;
    if (element === this.#lastElement) return last;
    this.#lastElement = element;
    if (last.partition !== element.partition || !isElementOf(element, last)) {
      const { db, key } = ownerOf(element);
      this.#lastOwner = new Address(element.partition, db, key);
      this.#lastCollection = undefined;
    }
    return this.#lastOwner;
  }

  #collectionOf(partition: Partition, owner: Address): Collection {
    if (owner === this.#lastOwner && this.#lastCollection !== undefined) return this.#lastCollection;
    const collections = this.#collections[partition] ?? new Map<string, Collection>();
    this.#collections[partition] = collections;
    const { name } = owner;
    let collection = collections.get(name);
    if (collection === undefined) {
      collection = new Collection(this.#flushesOf(owner));
      if (this.#isNoted(partition)) {
        collection.all.snapshot()(EMPTY, this.#flushesOf(owner));
      }
      collections.set(name, collection);
    }
    if (owner === this.#lastOwner) this.#lastCollection = collection;
    return collection;
  }

  #flushesOf({ db }: Pick<Address, 'db'>): number {
    return this.#flushes[db] ?? 0;
  }

  /** Whether a collection that is not noted here has no elements. */
  #isNoted(partition: Partition): boolean {
    return this.#states[partition] === COUNTED;
  }

  /** Forgets a collection without elements. */
  #tidy(partition: Partition, owner: KeyMark, collection: Collection): void {
    if (collection.reads.size > 0 || !this.#isNoted(partition) || collection.all.count(this.#flushesOf(owner)) !== 0)
      return;
    this.#collections[partition]?.delete(addressName(owner.db, owner.key));
    this.#hiding.delete(collection);
    this.#lastCollection = undefined;
  }
}

/**
 * What an element adds to the sum (FNV-1a over its name, from its version on, and MurmurHash3's end): added twice, it is gone. Without that
 * end, sums of similar names were often the same.
 */
export function termOf(element: KeyMark, fingerprint: number): number {
  const { key } = element;
  let term = fingerprint | 0;
  for (let at = nameAt(key); at < key.length; at++) term = Math.imul(term ^ key.charCodeAt(at), 0x01000193);
  term = Math.imul(term ^ (term >>> 16), 0x85ebca6b);
  term = Math.imul(term ^ (term >>> 13), 0xc2b2ae35);
  return term ^ (term >>> 16);
}

function withDot(clock: VersionVector, { actor, counter }: Dot): VersionVector {
  return new Map(clock).set(actor, counter);
}

function widen(span: Span, name: string): void {
  span.first = least(name, span.first);
  span.last = greatest(name, span.last);
}

function least(name: string, other: string | undefined): string {
  return other === undefined || name < other ? name : other;
}

function greatest(name: string, other: string | undefined): string {
  return other === undefined || name > other ? name : other;
}
