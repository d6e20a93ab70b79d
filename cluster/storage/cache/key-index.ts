/**
 * HOT PATH. Finds the entry of a key, in a hash table with open addressing. The slots contain the hashes, so a search
 * reads only the entry of its own key.
 *
 * ```
 *   slots   | hash i32 | id + 1 i32 |  0: free     a power of two of them, at most half of them taken
 * ```
 *
 * The table is split into parts by the highest bits of the hash, and each part grows by itself. Moving a million keys
 * at once would hold up everybody.
 */
import type { Address } from '../../ring/address.js';
import { type EntryTable, NO_ENTRY } from './entry-table.js';
import { KeyHash } from './key-hash.js';
import { SHRUNK_SLOTS_MAX } from './limits.js';

const WORDS_A_SLOT = 2;
const PARTS = 256;
const PART_SHIFT = 24;
const FIRST_SLOTS = 8;
/** A part shrinks if it has so many slots for each key. */
const SPARSE_SLOTS = 8;

export class KeyIndex {
  size = 0;

  readonly #entries: EntryTable;
  readonly #hash: KeyHash;
  readonly #parts = Array.from({ length: PARTS }, () => new Part());
  /** A key that is not here is looked for, then in the filter, and then it is added: all by its hash. */
  #hashed: Address | undefined;
  #lastHash = 0;

  /** @param secret prevents clients from guessing the hashes. */
  constructor(entries: EntryTable, secret: string) {
    this.#entries = entries;
    this.#hash = new KeyHash(secret);
  }

  /** The id of the key's entry, or NO_ENTRY. */
  get(address: Address, hash = this.hashOfAddress(address)): number {
    const { slots, mask } = this.#partOf(hash);
    let slot = hash & mask;
    for (;;) {
      const taken = slots[slot * WORDS_A_SLOT + 1];
      if (taken === 0) return NO_ENTRY;
      if (slots[slot * WORDS_A_SLOT] === hash && this.#entries.isOf(taken - 1, address)) return taken - 1;
      slot = (slot + 1) & mask;
    }
  }

  /** Adds an entry. `hash` is that of its key, which must not be in the index yet. */
  add(id: number, hash: number): void {
    this.#partOf(hash).add(id + 1, hash);
    this.size++;
  }

  /** Removes an entry, which must be in the index. */
  remove(id: number, hash: number): void {
    this.#partOf(hash).remove(id + 1, hash);
    this.size--;
  }

  /** Of the slots. */
  get bytes(): number {
    return this.#parts.reduce((sum, { slots }) => sum + slots.byteLength, 0);
  }

  /** Makes some parts smaller that are mostly free. Answers whether there may be more. */
  shrink(): boolean {
    let slots = 0;
    for (const part of this.#parts) {
      slots += part.shrink();
      if (slots >= SHRUNK_SLOTS_MAX) return true;
    }
    return false;
  }

  /** The hash of the key `bytes[start .. end)` in a database, for `KeysAhead`. */
  hashOf(db: number, bytes: Buffer, start: number, end: number): number {
    return this.#hash.ofBytes(bytes, start, end) ^ db;
  }

  /** The same hash, from an address. */
  hashOfAddress(address: Address): number {
    if (address !== this.#hashed) {
      this.#hashed = address;
      this.#lastHash = this.#hash.of(address.key) ^ address.db;
    }
    return this.#lastHash;
  }

  /** Reads the slot where a hash would be found first. */
  peek(hash: number): number {
    const { slots, mask } = this.#partOf(hash);
    return slots[(hash & mask) * WORDS_A_SLOT];
  }

  /** The id of an entry with this hash, or NO_ENTRY. Most likely it is the entry of the key that the hash came from. */
  likely(hash: number): number {
    const { slots, mask } = this.#partOf(hash);
    let slot = hash & mask;
    for (;;) {
      const taken = slots[slot * WORDS_A_SLOT + 1];
      if (taken === 0) return NO_ENTRY;
      if (slots[slot * WORDS_A_SLOT] === hash) return taken - 1;
      slot = (slot + 1) & mask;
    }
  }

  #partOf(hash: number): Part {
    return this.#parts[hash >>> PART_SHIFT];
  }
}

class Part {
  slots = new Int32Array(FIRST_SLOTS * WORDS_A_SLOT);
  mask = FIRST_SLOTS - 1;
  #size = 0;

  add(taken: number, hash: number): void {
    if (this.#size * 2 > this.mask) this.#resize(2 * (this.mask + 1));
    this.#take(taken, hash);
    this.#size++;
  }

  remove(taken: number, hash: number): void {
    const { slots, mask } = this;
    let slot = hash & mask;
    while (slots[slot * WORDS_A_SLOT + 1] !== taken) {
      if (slots[slot * WORDS_A_SLOT + 1] === 0) throw new Error('an entry that is not in the index was to leave it');
      slot = (slot + 1) & mask;
    }
    this.#free(slot);
    this.#size--;
  }

  #take(taken: number, hash: number): void {
    const { slots, mask } = this;
    let slot = hash & mask;
    while (slots[slot * WORDS_A_SLOT + 1] !== 0) slot = (slot + 1) & mask;
    slots[slot * WORDS_A_SLOT] = hash;
    slots[slot * WORDS_A_SLOT + 1] = taken;
  }

  /** Moves up entries behind a slot that is free now, if they belong further forward. */
  #free(freed: number): void {
    const { slots, mask } = this;
    let hole = freed;
    let slot = freed;
    for (;;) {
      slot = (slot + 1) & mask;
      const taken = slots[slot * WORDS_A_SLOT + 1];
      if (taken === 0) break;
      const hash = slots[slot * WORDS_A_SLOT];
      // Compares how far the entry and the free slot are from the entry's best place.
      if (((slot - hash) & mask) < ((slot - hole) & mask)) continue;
      slots[hole * WORDS_A_SLOT] = hash;
      slots[hole * WORDS_A_SLOT + 1] = taken;
      hole = slot;
    }
    slots[hole * WORDS_A_SLOT + 1] = 0;
  }

  /** Returns how many slots it had, or 0 if it stays as it is. */
  shrink(): number {
    const before = this.mask + 1;
    let slots = before;
    while (slots > FIRST_SLOTS && this.#size * SPARSE_SLOTS < slots) slots /= 2;
    if (slots === before) return 0;
    this.#resize(slots);
    return before;
  }

  #resize(slots: number): void {
    const before = this.slots;
    this.slots = new Int32Array(slots * WORDS_A_SLOT);
    this.mask = slots - 1;
    for (let at = 0; at < before.length; at += WORDS_A_SLOT) {
      if (before[at + 1] !== 0) this.#take(before[at + 1], before[at]);
    }
  }
}
