/**
 * HOT PATH. The write-ahead journal. Each write batch is stored as one *journal row* instead of one row per key. A
 * later *checkpoint* writes each key's own row once, however often the key changed. Until then the record stays in
 * memory, and the journal is read only after a crash (`journal-recovery.ts`).
 *
 * The journal is divided into generations:
 *
 * ```
 *   open           receives new batches                     when full or old --> resting
 *   resting        its keys may still be overwritten        when the next is full or old --> checkpointing
 *   checkpointing  keys not journaled since get their own rows, then its journal rows are deleted, oldest first
 * ```
 *
 * An entry's `generation` holds its latest journaled record, and is 0 once no journal row mentions the key. Only then
 * may the entry be evicted or its writes bypass the journal, because recovery would replay an old journal row over the
 * key's newer row.
 */

import type { StoreWrite } from '../../ports/store.js';
import { compareCursors, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { CHECKPOINTED, type Entry, IN_NO_BATCH, NOT_IN_FLIGHT } from '../cache/entry.js';
import type { EntryTable } from '../cache/entry-table.js';
import { PREFETCH_RECORDS_MAX } from '../cache/limits.js';
import { BUFFER } from '../cache/waiters.js';
import { emptyDataKey, journalRowKey } from '../disk/layout.js';
import { JournalRowWriter } from './journal-row.js';
import {
  GENERATION_AGE_US,
  GENERATION_BYTES,
  GENERATIONS_MAX,
  JOURNAL_BYTES_MAX,
  JOURNALED_RECORD_MAX,
  SORT_BATCH_SIZE,
  TRIM_ROWS,
} from './limits.js';
import type { RecoveredRows } from './recovered-rows.js';

const FIRST_GENERATION = 1;
/** One list for top-level keys and one for collection elements. */
const LISTS_PER_PARTITION = 2;

class Generation {
  readonly number: number;
  /** Time of the generation's first row, or of its creation while it is empty. */
  openedUs: number;
  /**
   * Ids of the entries journaled in this generation, indexed by `listOf`. Includes entries that have since moved to a
   * later generation.
   */
  readonly entries: number[][];
  /** The number of ids in `entries`, and how many of them the checkpoint has reached. */
  size = 0;
  visited = 0;
  /** Sequence numbers of this generation's journal rows, ascending. */
  readonly rows: number[];
  bytes: number;

  constructor(number: number, openedUs: number, partitionCount: number, rows: readonly number[] = [], bytes = 0) {
    this.number = number;
    this.openedUs = openedUs;
    this.rows = [...rows];
    this.bytes = bytes;
    this.entries = Array.from({ length: LISTS_PER_PARTITION * partitionCount }, () => []);
  }

  add(entry: Entry): void {
    this.entries[listOf(entry)].push(entry.id);
    this.size++;
  }

  isEmpty(): boolean {
    return this.rows.length === 0;
  }
}

/** The parts of the replica that the journal uses. */
export interface JournalOwner {
  /** Called when an entry no longer has any record in the journal. */
  checkpointed(entry: Entry): void;
  /**
   * Creates cache entries for a partition's records that so far exist only in recovered journal rows, and registers
   * them with the journal.
   */
  restore(partition: Partition): void;
}

/** One step of a checkpoint: its row count, and the callback for when its store write finishes. */
export interface CheckpointStep {
  readonly rows: number;
  readonly done: (failed: boolean) => void;
}

export class Journal {
  /** Memory used by cache entries whose records are in the journal. */
  memoryBytes = 0;
  /** How often an entry has entered the journal since startup. */
  added = 0;

  readonly #partitionCount: number;
  readonly #memoryBytesMax: () => number;
  readonly #owner: JournalOwner;
  readonly #recovered: RecoveredRows;
  readonly #writer = new JournalRowWriter();
  readonly #entries: EntryTable;
  readonly #walker: Entry;
  /** The generation of the row that is being written. */
  #rowGeneration: Generation | undefined;
  /** See `EntryTable.prefetch`. */
  #prefetchSink = 0;
  /** Oldest first. New rows go to the last generation. */
  readonly #generations: Generation[];
  /** Generations whose rows are deleted, and whose entries are not released yet. */
  readonly #ended: Generation[] = [];
  #nextRow = 1;
  /** Generations up to this number are checkpointed without a resting period. */
  #urgentTo = 0;
  // Checkpoint progress of the oldest generation: start time, current list and offset, ids still to write, ids to
  // revisit, and journal rows deleted.
  #checkpointSinceUs: number | undefined;
  #list = 0;
  #listOffset = 0;
  #pending: number[] = [];
  #deferred: number[] = [];
  #trimmed = 0;
  #stepping = false;
  /**
   * Entries whose latest journal write failed. They block trimming, because their only stored record may be in the
   * generation being checkpointed.
   */
  readonly #failedIds = new Set<number>();

  /**
   * `recovered` must hold all journal rows in the store; they form the first generation. `memoryBytesMax` limits the
   * memory of journaled entries. With 0, nothing is journaled, and an atomic write relies on the store's batch.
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

  /** Registers a new entry whose latest record is in a recovered row. */
  adopt(entry: Entry): void {
    const [recovered] = this.#generations;
    if (recovered?.number !== FIRST_GENERATION) throw new Error('the recovered rows are already checkpointed');
    entry.generation = FIRST_GENERATION;
    this.memoryBytes += entry.bytes;
    recovered.add(entry);
  }

  /**
   * Whether the journal has reached its disk or memory limit. Keys not yet in it are then written directly to their own
   * rows.
   */
  isFull(): boolean {
    return this.fillsMemory() || this.rowBytes >= JOURNAL_BYTES_MAX;
  }

  /** Whether journaled entries have reached their memory limit. */
  fillsMemory(): boolean {
    return this.memoryBytes >= this.#memoryBytesMax();
  }

  /** Bytes of journal rows in the store. */
  get rowBytes(): number {
    let bytes = 0;
    for (const generation of this.#generations) bytes += generation.bytes;
    return bytes;
  }

  /** Forces the entry's next record into the journal, even if the record is large or the journal is full. */
  claim(entry: Entry): void {
    if (entry.generation === CHECKPOINTED && this.#memoryBytesMax() > 0) this.#enlist(entry, this.#currentGeneration());
  }

  /**
   * Appends the current records of `ids`, from index `from`, to the journal row under construction, which may span
   * several ticks. A key not yet in the journal bypasses it if the record is large or removed, or the journal is full.
   * Its own row is added to `writes`, valid only in this tick.
   */
  append(ids: readonly number[], from: number, writes: StoreWrite[], nowUs: number): void {
    const generation = this.#rowGeneration ?? this.#beginRow(nowUs);
    const longest = this.isFull() ? -1 : JOURNALED_RECORD_MAX;
    const entry = this.#walker;
    for (let index = from; index < ids.length; index++) {
      if ((index - from) % PREFETCH_RECORDS_MAX === 0)
        this.#prefetchSink ^= this.#entries.prefetch(ids, index, Math.min(index + PREFETCH_RECORDS_MAX, ids.length));
      this.#entries.moveTo(ids[index], entry);
      if (entry.generation === CHECKPOINTED && (!entry.hasRecord || entry.recordBytes > longest)) {
        writes.push(ownRow(entry));
        continue;
      }
      this.#writer.append(entry);
      if (entry.generation !== generation.number) this.#enlist(entry, generation);
    }
  }

  /** Adds the finished journal row to `writes`, if there is anything in it. */
  endRow(writes: StoreWrite[], nowUs: number): void {
    const generation = this.#rowGeneration;
    this.#rowGeneration = undefined;
    if (generation === undefined || this.#writer.length === 0) return;
    const value = this.#writer.bytes();
    if (generation.isEmpty()) generation.openedUs = nowUs;
    generation.rows.push(this.#nextRow);
    writes.push({ key: journalRowKey(this.#nextRow++), value });
    generation.bytes += value.length;
  }

  /** Whether `release` has work to do. */
  get hasEnded(): boolean {
    return this.#ended.length > 0;
  }

  /**
   * Unpins about `count` entries from a trimmed generation. It may have hundreds of thousands, nearly all in one
   * partition. The rest still count as journaled, which is harmless.
   */
  release(count: number): void {
    const [ended] = this.#ended;
    const entry = this.#walker;
    for (let released = 0; ended !== undefined && released < count;) {
      const last = ended.entries.at(-1);
      if (last === undefined) {
        this.#ended.shift();
        return;
      }
      const ids = last.splice(-count);
      if (last.length === 0) ended.entries.pop();
      released += ids.length;
      for (let index = 0; index < ids.length; index++) {
        this.#entries.prefetchInLoop(ids, index);
        this.#entries.moveTo(ids[index], entry);
        if (entry.generation !== ended.number) continue;
        if (entry.queuedIn !== IN_NO_BATCH) {
          // A queued entry may have been passed to `claim`, so it must not bypass the journal.
          this.#enlist(entry, this.#currentGeneration());
          continue;
        }
        entry.generation = CHECKPOINTED;
        this.memoryBytes -= entry.bytes;
        this.#owner.checkpointed(entry);
      }
    }
  }

  /** Notes that the memory of an entry has changed from `bytesBefore`. */
  resized(entry: Entry, bytesBefore: number): void {
    if (entry.generation !== CHECKPOINTED) this.memoryBytes += entry.bytes - bytesBefore;
  }

  /** Makes everything journaled so far due for a checkpoint. Returns whether there is any work. */
  forceCheckpoint(nowUs: number): boolean {
    if (!this.#open().isEmpty()) this.#begin(nowUs);
    this.#urgentTo = this.#open().number - 1;
    return this.isCheckpointing();
  }

  /**
   * Whether a checkpoint is in progress or due. False until all recovered rows have been restored as entries, since
   * they must be checkpointed first.
   */
  isCheckpointing(): boolean {
    if (!this.#recovered.isDrained) return false;
    return this.#generations.length > 2 || this.#generations[0].number <= this.#urgentTo;
  }

  /**
   * Whether the checkpoint is ahead of schedule. It is spread over the time that the open generation takes to fill or
   * age out, to avoid a burst that would slow clients.
   */
  isAhead(nowUs: number): boolean {
    this.#checkpointSinceUs ??= nowUs;
    const open = this.#open();
    const [{ size, visited }] = this.#generations;
    const done = visited - this.#pending.length;
    if (this.#generations.length > GENERATIONS_MAX || done === size) return false;
    const due = Math.max(open.bytes / GENERATION_BYTES, (nowUs - this.#checkpointSinceUs) / GENERATION_AGE_US);
    return done > due * size;
  }

  /** Closes the open generation if it is old. Without new writes, nothing else would close it. */
  rotateIfDue(nowUs: number): void {
    this.#rotateIfDue(nowUs);
  }

  /** Adds up to `rowsMax` checkpoint rows to `writes`. Returns undefined if no step is possible now. */
  addCheckpointStep(writes: StoreWrite[], rowsMax: number): CheckpointStep | undefined {
    const [oldest] = this.#generations;
    if (oldest === undefined || this.#stepping || !this.isCheckpointing()) return undefined;
    const taken = this.#take(oldest, rowsMax);
    if (taken.length === 0) return undefined;
    for (const id of taken) writes.push(ownRow(this.#entries.at(id)));
    return this.#step(taken.length, (failed) => {
      if (failed) for (const id of taken) this.#deferred.push(id);
    });
  }

  /**
   * Adds deletions of journal rows to `writes`, once all their keys are checkpointed or in later journal rows. No batch
   * with entries may be in flight. Returns undefined if it is too early.
   */
  addTrimStep(writes: StoreWrite[]): CheckpointStep | undefined {
    const [oldest] = this.#generations;
    if (oldest === undefined || this.#stepping || !this.isCheckpointing()) return undefined;
    if (this.#list < oldest.entries.length || this.#failedIds.size > 0) return undefined;
    // Dirty entries must be journaled again first. They then belong to a later generation.
    const isPending = (id: number): boolean => this.#entries.at(id).generation === oldest.number;
    if (this.#pending.some(isPending) || this.#deferred.some(isPending)) return undefined;
    this.#pending = [];
    this.#deferred = [];
    return this.#trim(oldest, writes);
  }

  /** Records the outcome of writing the entries `ids`. After a failure they must be rewritten, even if not dirty. */
  wrote(ids: readonly number[], failed: boolean): void {
    if (failed) {
      for (const id of ids) if (this.#entries.at(id).generation !== CHECKPOINTED) this.#failedIds.add(id);
    } else if (this.#failedIds.size > 0) {
      for (const id of ids) this.#failedIds.delete(id);
    }
  }

  /**
   * Visits the partition's entries that await a checkpoint, except dirty ones and elements. The entry is valid only
   * during the callback.
   */
  forEachPending(partition: Partition, visit: (entry: Entry) => void): void {
    this.#owner.restore(partition);
    const entry = this.#entries.walker();
    for (const { entries, number } of this.#generations) {
      for (const id of entries[LISTS_PER_PARTITION * partition]) {
        this.#entries.moveTo(id, entry);
        if (entry.generation === number && entry.durable !== BUFFER) visit(entry);
      }
    }
  }

  #beginRow(nowUs: number): Generation {
    this.#rotateIfDue(nowUs);
    this.#writer.begin();
    this.#rowGeneration = this.#open();
    return this.#rowGeneration;
  }

  #enlist(entry: Entry, generation: Generation): void {
    if (entry.generation === CHECKPOINTED) {
      this.memoryBytes += entry.bytes;
      this.added++;
    }
    entry.generation = generation.number;
    generation.add(entry);
  }

  /**
   * The generation for the next record. A row under construction keeps its generation, even if that has since been
   * closed.
   */
  #currentGeneration(): Generation {
    return this.#rowGeneration ?? this.#open();
  }

  #open(): Generation {
    const open = this.#generations.at(-1);
    if (open === undefined) throw new Error('no generation is open');
    return open;
  }

  #rotateIfDue(nowUs: number): void {
    const open = this.#open();
    if (open.isEmpty()) {
      // An empty generation is never closed, so force a checkpoint of the older ones after an idle period.
      if (this.#generations.length > 1 && nowUs - open.openedUs >= GENERATION_AGE_US) this.#urgentTo = open.number - 1;
      return;
    }
    if (open.bytes >= GENERATION_BYTES || nowUs - open.openedUs >= GENERATION_AGE_US) this.#begin(nowUs);
  }

  #begin(nowUs: number): void {
    this.#generations.push(new Generation(this.#open().number + 1, nowUs, this.#partitionCount));
  }

  /** Takes entries of the oldest generation that still need checkpointing, mostly in storage key order. */
  #take(oldest: Generation, rowsMax: number): number[] {
    const taken: number[] = [];
    while (taken.length < rowsMax) {
      const id = this.#pending.pop();
      if (id === undefined) {
        if (!this.#loadNextChunk(oldest)) break;
      } else if (this.#entries.at(id).generation === oldest.number) {
        if (this.#isUnwritten(id)) this.#deferred.push(id);
        else taken.push(id);
      }
    }
    if (taken.length === 0 && this.#list >= oldest.entries.length && this.#deferred.length > 0) {
      this.#pending = this.#deferred.filter((id) => this.#entries.at(id).generation === oldest.number);
      this.#deferred = [];
      if (this.#pending.every((id) => this.#isUnwritten(id))) [this.#deferred, this.#pending] = [this.#pending, []];
      else return this.#take(oldest, rowsMax);
    }
    return taken;
  }

  /** Whether the entry is dirty or has a write in flight. */
  #isUnwritten(id: number): boolean {
    const { durable, inFlightVersion } = this.#entries.at(id);
    return durable === BUFFER || inFlightVersion !== NOT_IN_FLIGHT;
  }

  /**
   * Sorts the next chunk of ids into `#pending`, or returns false if none remain. A partition with a large collection
   * has too many to sort at once.
   */
  #loadNextChunk(oldest: Generation): boolean {
    const entries = oldest.entries[this.#list];
    if (entries === undefined) return false;
    const chunk = entries.slice(this.#listOffset, this.#listOffset + SORT_BATCH_SIZE);
    this.#listOffset += chunk.length;
    oldest.visited += chunk.length;
    if (this.#listOffset === entries.length) {
      this.#list++;
      this.#listOffset = 0;
    }
    // In reverse order, because `#take` pops.
    this.#pending = this.#byKeyDescending(chunk.filter((id) => this.#entries.at(id).generation === oldest.number));
    return true;
  }

  #byKeyDescending(ids: readonly number[]): number[] {
    const keys = ids.map((id) => {
      const { db, key } = this.#entries.at(id);
      return { id, db, key };
    });
    return keys.sort((a, b) => compareCursors(b, a)).map(({ id }) => id);
  }

  /**
   * Deletes the journal rows of a fully checkpointed generation. Goes oldest first, because a later row may supersede
   * an earlier one.
   */
  #trim(oldest: Generation, writes: StoreWrite[]): CheckpointStep {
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
    this.#checkpointSinceUs = undefined;
    this.#ended.push(oldest);
  }

  #step(rows: number, done: (failed: boolean) => void): CheckpointStep {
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

/**
 * Elements, of which a partition can have hundreds of thousands, are listed after its other keys, matching the store's
 * order.
 */
function listOf(entry: Entry): number {
  return LISTS_PER_PARTITION * entry.partition + (isElement(entry) ? 1 : 0);
}

function ownRow(entry: Entry): StoreWrite {
  const key = emptyDataKey(entry, entry.keyBytes);
  entry.copyKeyTo(key, key.length - entry.keyBytes);
  return { key, value: entry.record };
}
