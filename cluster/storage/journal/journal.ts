/**
 * HOT PATH. Writes reach the store as *journal rows*: one for a batch, so that a batch costs the store one row and not one
 * for each key. A key's own row in the store is written later, when the journal is *settled*, and once for
 * however many times the key was written meanwhile. Until then the record stays in memory, and the journal holds it for the
 * case of a crash (`journal-recovery.ts`).
 *
 * The journal is cut into generations:
 *
 * ```
 *   open       takes the rows of new batches                     full or old --> resting
 *   resting    its keys may still be written again               the next is full or old --> settling
 *   settling   keys that were not journaled again get their own rows, then its journal rows are deleted, oldest first
 * ```
 *
 * An entry's `generation` is the one that holds its latest journaled record; 0: no journal row of it is left anywhere. Only
 * then may its record go out of memory, and only then may its own row be written past the journal: a row of the journal that
 * is older than the key's own row would undo it at a recovery.
 */

import type { StoreWrite } from '../../ports/store.js';
import { compareMarks, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { type Entry, IN_NO_BATCH, NOT_FLYING, SETTLED } from '../cache/entry.js';
import type { EntryTable } from '../cache/entry-table.js';
import { NEAR_RECORDS_MAX } from '../cache/limits.js';
import { BUFFER } from '../cache/waiters.js';
import { emptyDataKey, journalRowKey } from '../disk/layout.js';
import { JournalRowWriter } from './journal-row.js';
import {
  GENERATION_AGE_US,
  GENERATION_BYTES,
  GENERATIONS_MAX,
  JOURNAL_BYTES_MAX,
  JOURNALED_RECORD_MAX,
  RELEASED_AT_ONCE,
  SORTED_AT_ONCE,
  TRIM_ROWS,
} from './limits.js';
import type { RecoveredRows } from './recovered-rows.js';

const FIRST_GENERATION = 1;
/** Lists of entries for each partition. */
const LISTS = 2;

class Generation {
  readonly number: number;
  /** When it took its first row. Before that: when it was opened. */
  openedUs: number;
  /**
   * The ids of entries whose latest record was journaled here, by `listOf`. Those that were journaled again later are
   * still included.
   */
  readonly entries: number[][];
  /** The numbers of its rows, in ascending order. */
  readonly rows: number[];
  bytes: number;

  constructor(number: number, openedUs: number, partitionCount: number, rows: readonly number[] = [], bytes = 0) {
    this.number = number;
    this.openedUs = openedUs;
    this.rows = [...rows];
    this.bytes = bytes;
    this.entries = Array.from({ length: LISTS * partitionCount }, () => []);
  }

  isEmpty(): boolean {
    return this.rows.length === 0;
  }
}

/** The parts of the replica that the journal uses. */
export interface JournalOwner {
  /** Is told each entry that the journal has no more rows about. */
  settled(entry: Entry): void;
  /** Creates the entries of a partition that exist only as recovered rows so far. The journal adopts each of them. */
  bringIn(partition: Partition): void;
}

/** One step of settling: rows for the store, and what to do when it has them. */
export interface SettleStep {
  readonly rows: number;
  readonly done: (failed: boolean) => void;
}

export class Journal {
  /** The memory of entries with records in the journal. */
  memoryBytes = 0;

  readonly #partitionCount: number;
  readonly #memoryBytesMax: () => number;
  readonly #owner: JournalOwner;
  readonly #recovered: RecoveredRows;
  readonly #writer = new JournalRowWriter();
  readonly #entries: EntryTable;
  readonly #walker: Entry;
  /** The generation of the row that is being written. */
  #making: Generation | undefined;
  /** See `EntryTable.bringNear`. */
  #seen = 0;
  /** Oldest first; the last is open. */
  readonly #generations: Generation[];
  /** Generations whose rows are deleted, and whose entries are not released yet. */
  readonly #ended: Generation[] = [];
  #nextRow = 1;
  /** Generations up to this number are settled without pauses. */
  #urgentTo = 0;
  // For the oldest generation while it settles: since when, the present list and how many of its entries were looked at, the rest of
  // these, entries to check again, and how many of its journal rows are deleted.
  #settlingSinceUs: number | undefined;
  #list = 0;
  #looked = 0;
  #left: number[] = [];
  #again: number[] = [];
  #trimmed = 0;
  #stepping = false;
  /**
   * Entries whose latest journal row the store did not take. An earlier row, in a generation that is being settled, may
   * be all that it has of them.
   */
  readonly #refused = new Set<number>();

  /**
   * The store has only the journal rows `recovered`, which are the first generation. `memoryBytesMax`: the limit for
   * the entries in it.
   */
  constructor(
    entries: EntryTable,
    partitionCount: number,
    memoryBytesMax: () => number,
    nowUs: number,
    owner: JournalOwner,
    recovered: RecoveredRows,
  ) {
    this.#entries = entries;
    this.#walker = entries.walker();
    this.#owner = owner;
    this.#recovered = recovered;
    this.#memoryBytesMax = memoryBytesMax;
    this.#partitionCount = partitionCount;
    this.#generations = [new Generation(FIRST_GENERATION, nowUs, partitionCount, recovered.numbers, recovered.bytes)];
    this.#nextRow = (recovered.numbers.at(-1) ?? 0) + 1;
    if (!recovered.isEmpty) this.#begin(nowUs);
  }

  /** A new entry whose latest record is in a recovered row. */
  adopt(entry: Entry): void {
    const [recovered] = this.#generations;
    if (recovered?.number !== FIRST_GENERATION) throw new Error('the recovered rows are settled');
    entry.generation = FIRST_GENERATION;
    this.memoryBytes += entry.bytes;
    recovered.entries[listOf(entry)]?.push(entry.id);
  }

  /**
   * Whether the journal has reached its limit for rows or for the memory of entries. Other keys are then written to
   * their own rows at once.
   */
  isFull(): boolean {
    return this.fillsMemory() || this.rowBytes >= JOURNAL_BYTES_MAX;
  }

  /** Whether its entries take all the memory that they may. */
  fillsMemory(): boolean {
    return this.memoryBytes >= this.#memoryBytesMax();
  }

  /** Bytes of journal rows in the store. */
  get rowBytes(): number {
    let bytes = 0;
    for (const generation of this.#generations) bytes += generation.bytes;
    return bytes;
  }

  /** Has the next record of the entry journaled, however long it is, and however full the journal. Not one that `passes`. */
  claim(entry: Entry): void {
    if (entry.generation === SETTLED) this.#enlist(entry, this.#taking());
  }

  /**
   * Adds the present records of the entries `ids`, from index `from` on, to the journal row that is being written. This
   * may take several turns. Long records, those that pass, and all if the journal is full, go to their own rows in `writes`,
   * which are valid in this turn.
   */
  append(ids: readonly number[], from: number, writes: StoreWrite[], nowUs: number): void {
    const generation = this.#making ?? this.#beginRow(nowUs);
    const longest = this.isFull() ? -1 : JOURNALED_RECORD_MAX;
    const entry = this.#walker;
    for (let place = from; place < ids.length; place++) {
      if ((place - from) % NEAR_RECORDS_MAX === 0)
        this.#seen ^= this.#entries.bringNear(ids, place, Math.min(place + NEAR_RECORDS_MAX, ids.length));
      this.#entries.moveTo(ids[place], entry);
      if (entry.generation === SETTLED && (!entry.hasRecord || entry.recordBytes > longest)) {
        writes.push(ownRow(entry));
        continue;
      }
      this.#writer.append(entry);
      if (entry.generation !== generation.number) this.#enlist(entry, generation);
    }
  }

  /** Adds the finished journal row to `writes`, if there is anything in it. */
  endRow(writes: StoreWrite[], nowUs: number): void {
    const generation = this.#making;
    this.#making = undefined;
    if (generation === undefined || this.#writer.length === 0) return;
    const value = this.#writer.bytes();
    if (generation.isEmpty()) generation.openedUs = nowUs;
    generation.rows.push(this.#nextRow);
    writes.push({ key: journalRowKey(this.#nextRow++), value });
    generation.bytes += value.length;
  }

  /** Whether there is something to release. */
  get hasEnded(): boolean {
    return this.#ended.length > 0;
  }

  /**
   * Releases some of the entries of which the store has no more journal rows. A generation has hundreds of thousands, and
   * nearly all may be elements of one collection, in one partition. Until then they count as journaled, which does no harm.
   */
  release(): void {
    const [ended] = this.#ended;
    const entry = this.#walker;
    for (let released = 0; ended !== undefined && released < RELEASED_AT_ONCE; ) {
      const last = ended.entries.at(-1);
      if (last === undefined) {
        this.#ended.shift();
        return;
      }
      const ids = last.splice(-RELEASED_AT_ONCE);
      if (last.length === 0) ended.entries.pop();
      released += ids.length;
      for (let place = 0; place < ids.length; place++) {
        this.#entries.walkNear(ids, place);
        this.#entries.moveTo(ids[place], entry);
        if (entry.generation !== ended.number) continue;
        if (entry.queuedIn !== IN_NO_BATCH) {
          // It may have been claimed: then it must not go past the journal.
          this.#enlist(entry, this.#taking());
          continue;
        }
        entry.generation = SETTLED;
        this.memoryBytes -= entry.bytes;
        this.#owner.settled(entry);
      }
    }
  }

  /** Notes that the memory of an entry has changed from `bytesBefore`. */
  resized(entry: Entry, bytesBefore: number): void {
    if (entry.generation !== SETTLED) this.memoryBytes += entry.bytes - bytesBefore;
  }

  /** Settles everything that is journaled so far without pauses. Returns whether there is anything. */
  hurry(nowUs: number): boolean {
    if (!this.#open().isEmpty()) this.#begin(nowUs);
    this.#urgentTo = this.#open().number - 1;
    return this.isSettling();
  }

  /**
   * Whether a step is due, or will be after the running writes. Not before all recovered rows have become entries,
   * because they are the oldest.
   */
  isSettling(): boolean {
    if (!this.#recovered.isTaken) return false;
    return this.#generations.length > 2 || this.#generations[0].number <= this.#urgentTo;
  }

  /**
   * Whether the oldest generation is further settled than necessary. It may take as long as the open one needs to fill,
   * or the age of a generation. Settling it at once would be a burst that takes time from clients.
   */
  isAhead(nowUs: number): boolean {
    this.#settlingSinceUs ??= nowUs;
    const open = this.#open();
    const done = this.#list / (LISTS * this.#partitionCount);
    if (this.#generations.length > GENERATIONS_MAX || done === 1) return false;
    const due = Math.max(open.bytes / GENERATION_BYTES, (nowUs - this.#settlingSinceUs) / GENERATION_AGE_US);
    return done > due;
  }

  /** Closes the open generation if it is old. Without new writes it would stay open for ever. */
  turnOver(nowUs: number): void {
    this.#turnOver(nowUs);
  }

  /** Adds the next step of settling, up to `rowsMax` rows, to `writes`. Undefined: nothing can be done now. */
  addSettleStep(writes: StoreWrite[], rowsMax: number): SettleStep | undefined {
    const [oldest] = this.#generations;
    if (oldest === undefined || this.#stepping || !this.isSettling()) return undefined;
    const taken = this.#take(oldest, rowsMax);
    if (taken.length === 0) return undefined;
    for (const id of taken) writes.push(ownRow(this.#entries.at(id)));
    return this.#step(taken.length, (failed) => {
      if (failed) for (const id of taken) this.#again.push(id);
    });
  }

  /**
   * Adds the deletion of journal rows to `writes`, once the store has all of their keys in own rows or in later journal
   * rows. So no batch with entries may be under way. Undefined: it is too early.
   */
  addTrimStep(writes: StoreWrite[]): SettleStep | undefined {
    const [oldest] = this.#generations;
    if (oldest === undefined || this.#stepping || !this.isSettling()) return undefined;
    if (this.#list < oldest.entries.length || this.#refused.size > 0) return undefined;
    // Dirty entries must be journaled again first. They then belong to a later generation.
    const isOwed = (id: number): boolean => this.#entries.at(id).generation === oldest.number;
    if (this.#left.some(isOwed) || this.#again.some(isOwed)) return undefined;
    this.#left = [];
    this.#again = [];
    return this.#trim(oldest, writes);
  }

  /**
   * Reports whether the store has taken the present records of the entries `ids`. If not, they must be written again,
   * dirty or not.
   */
  wrote(ids: readonly number[], failed: boolean): void {
    if (failed) {
      for (const id of ids) if (this.#entries.at(id).generation !== SETTLED) this.#refused.add(id);
    } else if (this.#refused.size > 0) {
      for (const id of ids) this.#refused.delete(id);
    }
  }

  /**
   * Visits each entry of the partition whose own row in the store may be out of date, except dirty ones and elements. The entry is valid
   * until the next one.
   */
  forEachUnsettled(partition: Partition, visit: (entry: Entry) => void): void {
    this.#owner.bringIn(partition);
    const entry = this.#entries.walker();
    for (const { entries, number } of this.#generations) {
      for (const id of entries[LISTS * partition]) {
        this.#entries.moveTo(id, entry);
        if (entry.generation === number && entry.durable !== BUFFER) visit(entry);
      }
    }
  }

  #beginRow(nowUs: number): Generation {
    this.#turnOver(nowUs);
    this.#writer.begin();
    this.#making = this.#open();
    return this.#making;
  }

  #enlist(entry: Entry, generation: Generation): void {
    if (entry.generation === SETTLED) this.memoryBytes += entry.bytes;
    entry.generation = generation.number;
    generation.entries[listOf(entry)].push(entry.id);
  }

  /** The generation that takes the next record: a row that is being made goes to one that may be closed by now. */
  #taking(): Generation {
    return this.#making ?? this.#open();
  }

  #open(): Generation {
    const open = this.#generations.at(-1);
    if (open === undefined) throw new Error('no generation is open');
    return open;
  }

  #turnOver(nowUs: number): void {
    const open = this.#open();
    if (open.isEmpty()) {
      // An empty one begins with its first row.
      if (this.#generations.length > 1 && nowUs - open.openedUs >= GENERATION_AGE_US) this.#urgentTo = open.number - 1;
      return;
    }
    if (open.bytes >= GENERATION_BYTES || nowUs - open.openedUs >= GENERATION_AGE_US) this.#begin(nowUs);
  }

  #begin(nowUs: number): void {
    this.#generations.push(new Generation(this.#open().number + 1, nowUs, this.#partitionCount));
  }

  /** Entries of the oldest generation that need their own row, mostly in the order of storage keys. */
  #take(oldest: Generation, rowsMax: number): number[] {
    const taken: number[] = [];
    while (taken.length < rowsMax) {
      const id = this.#left.pop();
      if (id === undefined) {
        if (!this.#lookAtMore(oldest)) break;
      } else if (this.#entries.at(id).generation === oldest.number) {
        if (this.#isUnderWay(id)) this.#again.push(id);
        else taken.push(id);
      }
    }
    if (taken.length === 0 && this.#list >= oldest.entries.length && this.#again.length > 0) {
      this.#left = this.#again.filter((id) => this.#entries.at(id).generation === oldest.number);
      this.#again = [];
      if (this.#left.every((id) => this.#isUnderWay(id))) [this.#again, this.#left] = [this.#left, []];
      else return this.#take(oldest, rowsMax);
    }
    return taken;
  }

  /** Whether its record, or its latest one, still has to be journaled. */
  #isUnderWay(id: number): boolean {
    const { durable, flyingVersion } = this.#entries.at(id);
    return durable === BUFFER || flyingVersion !== NOT_FLYING;
  }

  /** Returns whether there are more. A partition with a large collection has too many to be sorted at once. */
  #lookAtMore(oldest: Generation): boolean {
    const entries = oldest.entries[this.#list];
    if (entries === undefined) return false;
    const some = entries.slice(this.#looked, this.#looked + SORTED_AT_ONCE);
    this.#looked += some.length;
    if (this.#looked === entries.length) {
      this.#list++;
      this.#looked = 0;
    }
    // In reverse order, because `#take` pops.
    this.#left = this.#byKeyDescending(some.filter((id) => this.#entries.at(id).generation === oldest.number));
    return true;
  }

  #byKeyDescending(ids: readonly number[]): number[] {
    const keys = ids.map((id) => {
      const { db, key } = this.#entries.at(id);
      return { id, db, key };
    });
    return keys.sort((a, b) => compareMarks(b, a)).map(({ id }) => id);
  }

  /**
   * All entries of the generation have their own rows. So its journal rows are deleted, oldest first, because a later
   * row may replace an earlier one.
   */
  #trim(oldest: Generation, writes: StoreWrite[]): SettleStep {
    const rows = oldest.rows.slice(this.#trimmed, this.#trimmed + TRIM_ROWS);
    for (const row of rows) writes.push({ key: journalRowKey(row), value: undefined });
    return this.#step(rows.length, (failed) => {
      if (failed) return;
      this.#trimmed += rows.length;
      if (this.#trimmed === oldest.rows.length) this.#end(oldest);
    });
  }

  #end(oldest: Generation): void {
    this.#generations.shift();
    this.#list = 0;
    this.#trimmed = 0;
    this.#settlingSinceUs = undefined;
    this.#ended.push(oldest);
  }

  #step(rows: number, done: (failed: boolean) => void): SettleStep {
    this.#stepping = true;
    return {
      rows,
      done: (failed) => {
        this.#stepping = false;
        done(failed);
      },
    };
  }
}

/** Elements of collections, of which a partition can have hundreds of thousands, lie behind its other keys, as in the store. */
function listOf(entry: Entry): number {
  return LISTS * entry.partition + (isElement(entry) ? 1 : 0);
}

function ownRow(entry: Entry): StoreWrite {
  const key = emptyDataKey(entry, entry.keyBytes);
  entry.copyKeyTo(key, key.length - entry.keyBytes);
  return { key, value: entry.record };
}
