import { DB_COUNT, elementsOf } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { DEAD, EXPIRING, type Liveness } from '../cache/record.js';

/** Read-only view of the counts. They are estimates until the replica is `warm`. */
export type KeyStats = Pick<KeyCounts, 'dbEnd' | 'live' | 'expiring' | 'dead' | 'isEmpty' | 'hasNoLiveKeys'>;

/** Counts of live keys, of live keys with an expiry, and of dead keys, which have only tombstones. */
export interface KeyTally {
  live: number;
  expiring: number;
  dead: number;
}

/** Each stored database has two tallies: top-level keys and collection elements. */
const KINDS = 2;
const TALLIES = KINDS * DB_COUNT;

const UNCOUNTED = 0;
const COUNTING = 1;
const COUNTED = 2;

/**
 * Counts keys and collection elements by partition and database, from the start of each partition's scan. Flushed keys
 * are excluded (see `clear`).
 *
 * Until a partition is fully counted, the count restored from the previous run is reported if it is higher. That
 * estimate is informational only.
 */
export class KeyCounts {
  /** One more than the highest database number counted so far. */
  dbEnd = 0;
  readonly #counted: Tallies;
  readonly #restored: Tallies;
  readonly #states: Uint8Array;
  /** 1 if the tally may be missing keys written after a flush. */
  readonly #isInexact: Uint8Array;
  readonly #partitionCount: number;

  constructor(partitionCount: number) {
    this.#partitionCount = partitionCount;
    this.#counted = new Tallies(partitionCount);
    this.#restored = new Tallies(partitionCount);
    this.#states = new Uint8Array(partitionCount);
    this.#isInexact = new Uint8Array(partitionCount * TALLIES);
  }

  /** Resets the partition's counts before a scan, which reports each key through `found`. */
  begin(partition: Partition): void {
    this.#counted.clearPartition(partition, this.dbEnd);
    // The scan skips flushed keys, so the new counts will be exact.
    for (let at: number = partition; at < this.#isInexact.length; at += this.#partitionCount) this.#isInexact[at] = 0;
    this.#states[partition] = COUNTING;
  }

  /** Counts a key that existed at `begin`. */
  found(partition: Partition, db: number, liveness: Liveness): void {
    this.#extendDbEnd(db);
    this.#counted.add(this.#at(partition, db), liveness, 1);
  }

  /** Marks the partition as fully counted. */
  complete(partition: Partition): void {
    this.#states[partition] = COUNTED;
  }

  /** Changes are not counted until the next `begin`. */
  suspend(partition: Partition): void {
    this.#counted.clearPartition(partition, this.dbEnd);
    this.#states[partition] = UNCOUNTED;
  }

  /** HOT PATH. Increments or decrements the count of keys with the given liveness. */
  add(partition: Partition, db: number, liveness: Liveness, change: 1 | -1): void {
    this.#extendDbEnd(db);
    const state = this.#states[partition];
    const at = this.#at(partition, db);
    if (state !== UNCOUNTED) this.#counted.add(at, liveness, change);
    if (state !== COUNTED) this.#restored.add(at, liveness, change);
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

  /** Number of live keys whose newest value has an expiry. */
  expiring(db: number, partitions: readonly Partition[]): number {
    return this.#sum('expiring', db, partitions);
  }

  /** Number of keys and elements that have only tombstones, in these partitions and all databases. */
  dead(partitions: readonly Partition[]): number {
    let dead = 0;
    for (let db = 0; db < this.dbEnd; db++) {
      dead += this.#sum('dead', db, partitions) + this.#sum('dead', elementsOf(db), partitions);
    }
    return dead;
  }

  /** Whether the partition is known to have no live key in the database. */
  hasNoLiveKeys(db: number, partition: Partition): boolean {
    const at = this.#at(partition, db);
    return this.#states[partition] === COUNTED && this.#isInexact[at] === 0 && this.#counted.live[at] === 0;
  }

  /**
   * The database was flushed, so its count is zero. Keys that were written between the flush and this call are missing
   * until `correct` adds them.
   */
  clear(db: number): void {
    this.#counted.clearDatabase(db);
    this.#restored.clearDatabase(db);
    const from = this.#at(0, db);
    this.#isInexact.fill(1, from, from + KINDS * this.#partitionCount);
  }

  /** Describes each exact tally that differs from a recount of `keys`. All partitions must be counted. */
  verify(keys: Iterable<{ partition: Partition; db: number; liveness: Liveness }>): string[] {
    const found = new Tallies(this.#partitionCount);
    let { dbEnd } = this;
    for (const { partition, db, liveness } of keys) {
      found.add(this.#at(partition, db), liveness, 1);
      dbEnd = Math.max(dbEnd, (db % DB_COUNT) + 1);
    }
    const errors: string[] = [];
    for (let at = 0; at < KINDS * dbEnd * this.#partitionCount; at++) {
      const [kept, actual] = [this.#counted, found].map((tallies) => JSON.stringify(tallies.tally(at)));
      if (this.#isInexact[at] === 0 && kept !== actual)
        errors.push(`key counts of partition ${at % this.#partitionCount}: ${kept} instead of ${actual}`);
    }
    return errors;
  }

  /** Returns the current raw counts, to pass to `correct` later. */
  tally(partition: Partition, db: number): KeyTally {
    return this.#counted.tally(this.#at(partition, db));
  }

  /** Adjusts the counts after a recount: when they read `before`, the true values were `found`. */
  correct(partition: Partition, db: number, before: KeyTally, found: KeyTally): void {
    if (this.#states[partition] === UNCOUNTED) return;
    // `FLUSHALL` recounts all databases, which must not make every later sum visit the unused ones.
    if (found.live + found.dead > 0) this.#extendDbEnd(db);
    const at = this.#at(partition, db);
    const now = this.#counted.tally(at);
    this.#counted.set(at, {
      live: now.live + found.live - before.live,
      expiring: now.expiring + found.expiring - before.expiring,
      dead: now.dead + found.dead - before.dead,
    });
    this.#isInexact[at] = 0;
  }

  /** Returns the counts as reported to users, to be saved and passed to `restore` at the next start. */
  reported(partition: Partition, db: number): KeyTally {
    return {
      live: this.#reported('live', partition, db),
      expiring: this.#reported('expiring', partition, db),
      dead: this.#reported('dead', partition, db),
    };
  }

  /** Restores the counts last saved by the previous run. */
  restore(partition: Partition, db: number, tally: KeyTally): void {
    this.#extendDbEnd(db);
    this.#restored.set(this.#at(partition, db), tally);
  }

  /**
   * Tallies are laid out by database, keys before elements. Most clusters use one database, whose counts are then
   * contiguous in the CPU cache.
   */
  #at(partition: Partition | 0, db: number): number {
    const tally = db < DB_COUNT ? KINDS * db : KINDS * (db - DB_COUNT) + 1;
    return tally * this.#partitionCount + partition;
  }

  #extendDbEnd(db: number): void {
    if (db >= this.dbEnd) this.dbEnd = Math.max(this.dbEnd, (db % DB_COUNT) + 1);
  }

  #sum(stat: keyof KeyTally, db: number, partitions: readonly Partition[]): number {
    let total = 0;
    for (const partition of partitions) total += this.#reported(stat, partition, db);
    return total;
  }

  /** Clamps at zero, because deleting keys that a flush left uncounted can make a count negative. */
  #reported(stat: keyof KeyTally, partition: Partition, db: number): number {
    const at = this.#at(partition, db);
    const counted = Math.max(0, this.#counted[stat][at] ?? 0);
    return this.#states[partition] === COUNTED ? counted : Math.max(counted, this.#restored[stat][at] ?? 0);
  }
}

/** Counter arrays, indexed by database and then by partition. */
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

  add(at: number, liveness: Liveness, change: 1 | -1): void {
    if (liveness === DEAD) {
      this.dead[at] = (this.dead[at] ?? 0) + change;
      return;
    }
    this.live[at] = (this.live[at] ?? 0) + change;
    if (liveness === EXPIRING) this.expiring[at] = (this.expiring[at] ?? 0) + change;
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
    for (const counts of [this.live, this.expiring, this.dead]) {
      for (let at: number = partition; at < KINDS * dbEnd * this.#partitionCount; at += this.#partitionCount)
        counts[at] = 0;
    }
  }

  clearDatabase(db: number): void {
    for (const counts of [this.live, this.expiring, this.dead]) {
      counts.fill(0, KINDS * db * this.#partitionCount, KINDS * (db + 1) * this.#partitionCount);
    }
  }
}
