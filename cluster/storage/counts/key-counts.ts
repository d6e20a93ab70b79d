import { DB_COUNT, elementsOf } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { DEAD, EXPIRING, type Liveness } from '../cache/record.js';

/** The counts for others. They are estimates until the replica is `warm`. */
export type KeyFigures = Pick<KeyCounts, 'dbEnd' | 'live' | 'expiring' | 'dead' | 'isEmpty' | 'hasNone'>;

/** Live keys, those among them that expire, and dead ones: nothing but tombstones. */
export interface KeyTally {
  live: number;
  expiring: number;
  dead: number;
}

/** Each stored database has a tally of its owners, and one of their elements. */
const KINDS = 2;
const TALLIES = KINDS * DB_COUNT;

const UNCOUNTED = 0;
const COUNTING = 1;
const COUNTED = 2;

/**
 * How many keys each partition has, by database, and how many elements of collections, kept up to date from the moment that the
 * partition's scan began. What a flush
 * has done away with is not counted; see `clear`.
 *
 * Until a partition is counted, what was `recalled` of it is shown where that is more: nobody relies on it.
 */
export class KeyCounts {
  /** Nothing was ever counted in databases from this one on. */
  dbEnd = 0;
  readonly #counted: Tallies;
  readonly #recalled: Tallies;
  readonly #states: Uint8Array;
  /** 1: keys that were written after a flush may be missing. */
  readonly #isRough: Uint8Array;
  readonly #partitionCount: number;

  constructor(partitionCount: number) {
    this.#partitionCount = partitionCount;
    this.#counted = new Tallies(partitionCount);
    this.#recalled = new Tallies(partitionCount);
    this.#states = new Uint8Array(partitionCount);
    this.#isRough = new Uint8Array(partitionCount * TALLIES);
  }

  /** Starts at zero. The scan of the partition adds what it has `found`. */
  begin(partition: Partition): void {
    this.#counted.clearPartition(partition, this.dbEnd);
    // What was flushed before is not found.
    for (let at: number = partition; at < this.#isRough.length; at += this.#partitionCount) this.#isRough[at] = 0;
    this.#states[partition] = COUNTING;
  }

  /** A key in this state existed at `begin`. */
  found(partition: Partition, db: number, standing: Liveness): void {
    this.#see(db);
    this.#counted.add(this.#at(partition, db), standing, 1);
  }

  /** All existing keys have been found. */
  complete(partition: Partition): void {
    this.#states[partition] = COUNTED;
  }

  /** Changes are not counted until the next `begin`. */
  suspend(partition: Partition): void {
    this.#counted.clearPartition(partition, this.dbEnd);
    this.#states[partition] = UNCOUNTED;
  }

  /** HOT PATH. A key in this state has appeared (1) or disappeared (-1). */
  add(partition: Partition, db: number, standing: Liveness, change: 1 | -1): void {
    this.#see(db);
    const state = this.#states[partition];
    const at = this.#at(partition, db);
    if (state !== UNCOUNTED) this.#counted.add(at, standing, change);
    if (state !== COUNTED) this.#recalled.add(at, standing, change);
  }

  /**
   * Whether the partition certainly holds no key at all, live or dead, so that a scan would find nothing. While
   * `FlushedRows` is at work, keys that were written after a flush may be missing.
   */
  isEmpty(partition: Partition): boolean {
    return this.#states[partition] === COUNTED && this.#counted.isEmpty(partition, this.dbEnd);
  }

  /** Live keys of a database in these partitions. */
  live(db: number, partitions: readonly Partition[]): number {
    return this.#sum('live', db, partitions);
  }

  /** Those of `live` whose newest value has an expiry. */
  expiring(db: number, partitions: readonly Partition[]): number {
    return this.#sum('expiring', db, partitions);
  }

  /** Keys and elements in these partitions, of all databases, of which nothing is left but tombstones. */
  dead(partitions: readonly Partition[]): number {
    let dead = 0;
    for (let db = 0; db < this.dbEnd; db++) {
      dead += this.#sum('dead', db, partitions) + this.#sum('dead', elementsOf(db), partitions);
    }
    return dead;
  }

  /** Whether the partition certainly holds only dead keys of the database. */
  hasNone(db: number, partition: Partition): boolean {
    const at = this.#at(partition, db);
    return this.#states[partition] === COUNTED && this.#isRough[at] === 0 && this.#counted.live[at] === 0;
  }

  /**
   * The database was flushed, so its count is zero. Keys that were written between the flush and this call are missing
   * until `correct` adds them.
   */
  clear(db: number): void {
    this.#counted.clearDatabase(db);
    this.#recalled.clearDatabase(db);
    const from = this.#at(0, db);
    this.#isRough.fill(1, from, from + KINDS * this.#partitionCount);
  }

  /** The figures of a partition's database as they are now, for `correct`. */
  tally(partition: Partition, db: number): KeyTally {
    return this.#counted.tally(this.#at(partition, db));
  }

  /** Corrects the counts: at the moment when they were `then`, they should have been `found`. */
  correct(partition: Partition, db: number, then: KeyTally, found: KeyTally): void {
    if (this.#states[partition] === UNCOUNTED) return;
    this.#see(db);
    const at = this.#at(partition, db);
    const now = this.#counted.tally(at);
    this.#counted.set(at, {
      live: now.live + found.live - then.live,
      expiring: now.expiring + found.expiring - then.expiring,
      dead: now.dead + found.dead - then.dead,
    });
    this.#isRough[at] = 0;
  }

  /** What is shown of a partition's database, for `recall` after the next start. */
  shown(partition: Partition, db: number): KeyTally {
    return {
      live: this.#shown('live', partition, db),
      expiring: this.#shown('expiring', partition, db),
      dead: this.#shown('dead', partition, db),
    };
  }

  /** The counts from the end of the last run, or shortly before. */
  recall(partition: Partition, db: number, tally: KeyTally): void {
    this.#see(db);
    this.#recalled.set(this.#at(partition, db), tally);
  }

  /**
   * Databases one after the other, each followed by its elements: most clusters use one, whose figures then lie together in the
   * processor's cache.
   */
  #at(partition: Partition | 0, db: number): number {
    const tally = db < DB_COUNT ? KINDS * db : KINDS * (db - DB_COUNT) + 1;
    return tally * this.#partitionCount + partition;
  }

  #see(db: number): void {
    if (db >= this.dbEnd) this.dbEnd = Math.max(this.dbEnd, (db % DB_COUNT) + 1);
  }

  #sum(figure: keyof KeyTally, db: number, partitions: readonly Partition[]): number {
    let total = 0;
    for (const partition of partitions) total += this.#shown(figure, partition, db);
    return total;
  }

  /** Keys that a flush left out of the count may be subtracted from it. A negative count means none. */
  #shown(figure: keyof KeyTally, partition: Partition, db: number): number {
    const at = this.#at(partition, db);
    const counted = Math.max(0, this.#counted[figure][at] ?? 0);
    return this.#states[partition] === COUNTED ? counted : Math.max(counted, this.#recalled[figure][at] ?? 0);
  }
}

/** By database and, within it, by partition. */
class Tallies {
  readonly live: Int32Array;
  readonly expiring: Int32Array;
  readonly dead: Int32Array;
  readonly #partitionCount: number;

  constructor(partitionCount: number) {
    this.#partitionCount = partitionCount;
    this.live = new Int32Array(partitionCount * TALLIES);
    this.expiring = new Int32Array(partitionCount * TALLIES);
    this.dead = new Int32Array(partitionCount * TALLIES);
  }

  add(at: number, standing: Liveness, change: 1 | -1): void {
    if (standing === DEAD) {
      this.dead[at] = (this.dead[at] ?? 0) + change;
      return;
    }
    this.live[at] = (this.live[at] ?? 0) + change;
    if (standing === EXPIRING) this.expiring[at] = (this.expiring[at] ?? 0) + change;
  }

  tally(at: number): KeyTally {
    return { live: this.live[at] ?? 0, expiring: this.expiring[at] ?? 0, dead: this.dead[at] ?? 0 };
  }

  set(at: number, { live, expiring, dead }: KeyTally): void {
    this.live[at] = live;
    this.expiring[at] = expiring;
    this.dead[at] = dead;
  }

  /** Whether databases below `dbEnd` hold nothing in the partition. */
  isEmpty(partition: Partition, dbEnd: number): boolean {
    for (let at: number = partition; at < KINDS * dbEnd * this.#partitionCount; at += this.#partitionCount) {
      if (this.live[at] !== 0 || this.dead[at] !== 0) return false;
    }
    return true;
  }

  clearPartition(partition: Partition, dbEnd: number): void {
    for (const figures of [this.live, this.expiring, this.dead]) {
      for (let at: number = partition; at < KINDS * dbEnd * this.#partitionCount; at += this.#partitionCount)
        figures[at] = 0;
    }
  }

  clearDatabase(db: number): void {
    for (const figures of [this.live, this.expiring, this.dead]) {
      figures.fill(0, KINDS * db * this.#partitionCount, KINDS * (db + 1) * this.#partitionCount);
    }
  }
}
