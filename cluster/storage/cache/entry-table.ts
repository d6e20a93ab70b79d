/**
 * HOT PATH. All entries in memory, as rows of numbers, so that the garbage collector does not have to look at a million
 * objects. The numbers of an entry are in one cache line, its key and record in another.
 */
import type { Address, RowMark } from '../../ring/address.js';
import { AT, Entry, FLAGS, HASH, KEY_BYTES, PLACE, RECORD_BYTES, ROW_WORDS, SLAB, TAKEN } from './entry.js';
import { ENTRY_BLOCK_SHIFT, NEAR_ROWS_MAX } from './limits.js';
import { type PieceOwner, RecordMemory } from './record-memory.js';

/** The id that stands for no entry. */
export const NO_ENTRY = -1;
/** The part of an id that is the row within its block. */
const ID_MASK = (1 << ENTRY_BLOCK_SHIFT) - 1;
const NO_ROWS = new Int32Array(0);
const BLOCK_WORDS = (ID_MASK + 1) * ROW_WORDS;
/** Stands for each block that was given back: all its rows are free. */
const GIVEN_BACK = new Int32Array(BLOCK_WORDS);
/** Longer keys are compared as text. */
const COMPARED_MAX = 64;

export class EntryTable implements PieceOwner {
  /** All ids are below this. */
  end = 0;
  readonly memory = new RecordMemory(this);
  readonly #blocks: Int32Array[] = [];
  /** By block: its first free row, and how many are taken. Each free row has the number of the next one. */
  readonly #free: number[] = [];
  readonly #taken: number[] = [];
  /** No block before this one has a free row. The first ones are filled first, so that the last ones can become empty. */
  #firstWithRoom = 0;
  /** See `bringNear`. */
  #seen = 0;

  /** Adds an entry without a record. `recordBytes`: what its record will take, where others are added before that. */
  add(address: Address, hash: number, recordBytes = 0): Entry {
    const { key } = address;
    const entry = this.at(this.#takeRow());
    const { length } = key;
    const at = this.memory.allocate(entry.id, length + recordBytes);
    const bytes = this.memory.bytesOf(this.memory.slab);
    if (length > COMPARED_MAX) bytes.write(key, at, 'latin1');
    else for (let i = 0; i < length; i++) bytes[at + i] = key.charCodeAt(i);
    entry.begin(address, hash, this.memory.slab, at, length);
    return entry.withAddress(address);
  }

  /** Removes an entry. Its id may be reused at once. */
  remove({ id }: Entry): void {
    const row = this.#blockOf(id);
    const at = atOf(id);
    this.memory.release(row[at + SLAB], row[at + AT]);
    row[at + FLAGS] = 0;
    const block = id >>> ENTRY_BLOCK_SHIFT;
    row[at + SLAB] = this.#free[block];
    this.#free[block] = id;
    this.#taken[block]--;
    if (block < this.#firstWithRoom) this.#firstWithRoom = block;
  }

  /** Of the rows. */
  get bytes(): number {
    return this.#blocks.filter((block) => block !== GIVEN_BACK).length * GIVEN_BACK.byteLength;
  }

  /** Gives back the memory of blocks without entries, but for the one that is still growing. */
  shrink(): void {
    for (let block = 0; block < this.end >>> ENTRY_BLOCK_SHIFT; block++) {
      if (this.#taken[block] === 0) this.#blocks[block] = GIVEN_BACK;
    }
  }

  hashOf(id: number): number {
    return this.#blockOf(id)[atOf(id) + HASH];
  }

  isTaken(id: number): boolean {
    return (this.#blockOf(id)[atOf(id) + FLAGS] & TAKEN) !== 0;
  }

  at(id: number): Entry {
    return new Entry(id, this.#blockOf(id), atOf(id), this.memory);
  }

  /** As `at`, for loops over many entries: reuses `entry` for this id. Nobody else may keep that object. */
  moveTo(id: number, entry: Entry): Entry {
    entry.moveTo(id, this.#blockOf(id), atOf(id));
    return entry;
  }

  /** An entry object for `moveTo`. It belongs to no id yet. */
  walker(): Entry {
    return new Entry(NO_ENTRY, NO_ROWS, 0, this.memory);
  }

  /** Whether the entry is that of this address. */
  isOf(id: number, { db, key }: Address): boolean {
    const row = this.#blockOf(id);
    const at = atOf(id);
    const { length } = key;
    if (row[at + KEY_BYTES] !== length || row[at + PLACE] >>> 16 !== db) return false;
    const bytes = this.memory.bytesOf(row[at + SLAB]);
    const from = row[at + AT];
    if (length > COMPARED_MAX) return bytes.toString('latin1', from, from + length) === key;
    // From the end, because keys of one kind often have the same beginning.
    for (let i = length - 1; i >= 0; i--) if (key.charCodeAt(i) !== bytes[from + i]) return false;
    return true;
  }

  /** Negative if the entry comes before this place. */
  compare(id: number, { partition, db, key }: RowMark): number {
    const row = this.#blockOf(id);
    const at = atOf(id);
    const ofPlace = (row[at + PLACE] & 0xffff) - partition || (row[at + PLACE] >>> 16) - db;
    if (ofPlace !== 0) return ofPlace;
    const bytes = this.memory.bytesOf(row[at + SLAB]);
    const from = row[at + AT];
    const length = Math.min(row[at + KEY_BYTES], key.length);
    for (let i = 0; i < length; i++) {
      const ofByte = bytes[from + i] - key.charCodeAt(i);
      if (ofByte !== 0) return ofByte;
    }
    return row[at + KEY_BYTES] - key.length;
  }

  /**
   * Prefetches the rows of `ids[from .. to)`, then their keys and records. Memory that was not used lately is slow, but
   * the processor can wait for many reads at the same time. The returned value depends on everything that was read, so
   * that V8 does not remove the reads.
   */
  bringNear(ids: ArrayLike<number>, from: number, to: number): number {
    let seen = this.#bringRowsNear(ids, from, to);
    for (let i = from; i < to; i++) {
      const id = ids[i];
      if (id === NO_ENTRY) continue;
      const row = this.#blockOf(id);
      const at = atOf(id);
      seen ^= this.memory.bringNear(row[at + SLAB], row[at + AT], row[at + KEY_BYTES] + row[at + RECORD_BYTES]);
    }
    return seen;
  }

  /** As `bringNear`, for a loop that needs only the rows. To be called at each index of the loop. */
  walkNear(ids: ArrayLike<number>, place: number): void {
    if (place % NEAR_ROWS_MAX !== 0) return;
    this.#seen ^= this.#bringRowsNear(ids, place, Math.min(place + NEAR_ROWS_MAX, ids.length));
  }

  isAt(id: number, slab: number, at: number): boolean {
    const row = this.#blockOf(id);
    const from = atOf(id);
    return (row[from + FLAGS] & TAKEN) !== 0 && row[from + SLAB] === slab && row[from + AT] === at;
  }

  moved(id: number, slab: number, at: number): void {
    const row = this.#blockOf(id);
    row[atOf(id) + SLAB] = slab;
    row[atOf(id) + AT] = at;
  }

  #bringRowsNear(ids: ArrayLike<number>, from: number, to: number): number {
    let seen = 0;
    for (let i = from; i < to; i++) {
      const id = ids[i];
      if (id !== NO_ENTRY) seen ^= this.#blockOf(id)[atOf(id)];
    }
    return seen;
  }

  #takeRow(): number {
    const free = this.#free;
    let block = this.#firstWithRoom;
    while (block < free.length && free[block] === NO_ENTRY) block++;
    this.#firstWithRoom = block;
    if (block === free.length) return this.#newRow();
    if (this.#blocks[block] === GIVEN_BACK) this.#renew(block);
    const id = free[block];
    free[block] = this.#blocks[block][atOf(id) + SLAB];
    this.#taken[block]++;
    return id;
  }

  #newRow(): number {
    if ((this.end & ID_MASK) === 0) {
      this.#blocks.push(new Int32Array(BLOCK_WORDS));
      this.#free.push(NO_ENTRY);
      this.#taken.push(0);
    }
    this.#taken[this.end >>> ENTRY_BLOCK_SHIFT]++;
    return this.end++;
  }

  #renew(block: number): void {
    const rows = new Int32Array(BLOCK_WORDS);
    const first = block << ENTRY_BLOCK_SHIFT;
    for (let row = 0; row <= ID_MASK; row++) rows[atOf(row) + SLAB] = row < ID_MASK ? first + row + 1 : NO_ENTRY;
    this.#blocks[block] = rows;
    this.#free[block] = first;
  }

  #blockOf(id: number): Int32Array {
    return this.#blocks[id >>> ENTRY_BLOCK_SHIFT];
  }
}

function atOf(id: number): number {
  return (id & ID_MASK) * ROW_WORDS;
}
