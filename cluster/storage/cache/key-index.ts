/**
 * HOT PATH. An open-addressing hash table from keys to entry ids. Slots store the hashes, so a lookup reads only the
 * matching entry.
 *
 * ```
 *   slots   | hash i32 | id + 1 i32 |  0: free     the slot count is a power of two; the load factor is at most 0.5
 * ```
 *
 * The table is split into parts by the top bits of the hash, and each part resizes independently. Rehashing a million
 * keys at once would block the event loop.
 */
import type { Address } from '../../ring/address.js';
import { type EntryTable, NO_ENTRY } from './entry-table.js';
import { KeyHash } from './key-hash.js';
import { SHRUNK_SLOTS_MAX } from './limits.js';

const WORDS_PER_SLOT = 2;
const PARTS = 256;
const PART_SHIFT = 24;
const FIRST_SLOTS = 8;
/** A part shrinks when it has more slots per key than this. */
const SPARSE_SLOTS = 8;

export class KeyIndex {
  size = 0;

  readonly #entries: EntryTable;
  readonly #hash: KeyHash;
  readonly #parts = Array.from({ length: PARTS }, () => new Part());
  /** Caches the last hash, because a miss needs it three times: for the lookup, the Bloom filter and the insert. */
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
      const idPlusOne = slots[slot * WORDS_PER_SLOT + 1];
      if (idPlusOne === 0) return NO_ENTRY;
      if (slots[slot * WORDS_PER_SLOT] === hash && this.#entries.matches(idPlusOne - 1, address)) return idPlusOne - 1;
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

  /** Memory used by the slots. */
  get bytes(): number {
    return this.#parts.reduce((sum, { slots }) => sum + slots.byteLength, 0);
  }

  /** Shrinks some sparse parts. Returns whether more work may remain. */
  shrink(): boolean {
    let slots = 0;
    for (const part of this.#parts) {
      slots += part.shrink();
      if (slots >= SHRUNK_SLOTS_MAX) return true;
    }
    return false;
  }

  /** The hash of the key `bytes[start .. end)` in a database, for `KeyPrefetcher`. */
  hashOf(db: number, bytes: Buffer, start: number, end: number): number {
    return this.#hash.ofBytes(bytes, start, end) ^ db;
  }

  /** Like `hashOf`, for an address. */
  hashOfAddress(address: Address): number {
    if (address !== this.#hashed) {
      this.#hashed = address;
      this.#lastHash = this.#hash.of(address.key) ^ address.db;
    }
    return this.#lastHash;
  }

  /** Prefetches the home slot of a hash by reading it. */
  peek(hash: number): number {
    const { slots, mask } = this.#partOf(hash);
    return slots[(hash & mask) * WORDS_PER_SLOT];
  }

  /**
   * Returns the id of an entry with this hash, or NO_ENTRY. Keys are not compared, so it may rarely be another key's
   * entry.
   */
  findByHash(hash: number): number {
    const { slots, mask } = this.#partOf(hash);
    let slot = hash & mask;
    for (;;) {
      const idPlusOne = slots[slot * WORDS_PER_SLOT + 1];
      if (idPlusOne === 0) return NO_ENTRY;
      if (slots[slot * WORDS_PER_SLOT] === hash) return idPlusOne - 1;
      slot = (slot + 1) & mask;
    }
  }

  #partOf(hash: number): Part {
    return this.#parts[hash >>> PART_SHIFT];
  }
}

class Part {
  slots = new Int32Array(FIRST_SLOTS * WORDS_PER_SLOT);
  mask = FIRST_SLOTS - 1;
  #size = 0;

  add(idPlusOne: number, hash: number): void {
    if (this.#size * 2 > this.mask) this.#resize(2 * (this.mask + 1));
    this.#insert(idPlusOne, hash);
    this.#size++;
  }

  remove(idPlusOne: number, hash: number): void {
    const { slots, mask } = this;
    let slot = hash & mask;
    while (slots[slot * WORDS_PER_SLOT + 1] !== idPlusOne) {
      if (slots[slot * WORDS_PER_SLOT + 1] === 0) throw new Error('cannot remove an entry that is not in the index');
      slot = (slot + 1) & mask;
    }
    this.#free(slot);
    this.#size--;
  }

  #insert(idPlusOne: number, hash: number): void {
    const { slots, mask } = this;
    let slot = hash & mask;
    while (slots[slot * WORDS_PER_SLOT + 1] !== 0) slot = (slot + 1) & mask;
    slots[slot * WORDS_PER_SLOT] = hash;
    slots[slot * WORDS_PER_SLOT + 1] = idPlusOne;
  }

  /** Backward-shift deletion: moves later entries of the probe sequence into the freed slot. */
  #free(freed: number): void {
    const { slots, mask } = this;
    let hole = freed;
    let slot = freed;
    for (;;) {
      slot = (slot + 1) & mask;
      const idPlusOne = slots[slot * WORDS_PER_SLOT + 1];
      if (idPlusOne === 0) break;
      const hash = slots[slot * WORDS_PER_SLOT];
      // Skip the entry if moving it would put it before its home slot.
      if (((slot - hash) & mask) < ((slot - hole) & mask)) continue;
      slots[hole * WORDS_PER_SLOT] = hash;
      slots[hole * WORDS_PER_SLOT + 1] = idPlusOne;
      hole = slot;
    }
    slots[hole * WORDS_PER_SLOT + 1] = 0;
  }

  /** Returns the previous slot count, or 0 if the part was not resized. */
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
    this.slots = new Int32Array(slots * WORDS_PER_SLOT);
    this.mask = slots - 1;
    for (let at = 0; at < before.length; at += WORDS_PER_SLOT) {
      if (before[at + 1] !== 0) this.#insert(before[at + 1], before[at]);
    }
  }
}
