/**
 * HOT PATH. The entries that will probably be looked up next, in order. A key is compared with the next of them, which
 * saves its hash and the search in the index. The order is a guess: if it is wrong, the index finds the entry.
 */
import type { Address } from '../ring/address.js';
import { type EntryTable, NO_ENTRY } from './entry-table.js';
import { KEYS_AHEAD_MAX } from './limits.js';

/** How many entries are compared with a key. An earlier one may have been asked for twice, or not at all. */
const TRIES = 2;

export class NextEntries {
  /** To be filled before `begin`. NO_ENTRY stands for a key without an entry. */
  readonly ids = new Int32Array(KEYS_AHEAD_MAX);
  readonly #entries: EntryTable;
  #next = 0;
  #end = 0;

  constructor(entries: EntryTable) {
    this.#entries = entries;
  }

  /** Expects the first `count` entries, and no others. */
  begin(count: number): void {
    this.#next = 0;
    this.#end = count;
  }

  /** They are looked up once more, in the same order. */
  again(): void {
    this.#next = 0;
  }

  /** The id of the key's entry, if it is one of the next. Otherwise NO_ENTRY. */
  take(address: Address): number {
    const end = Math.min(this.#next + TRIES, this.#end);
    for (let at = this.#next; at < end; at++) {
      const id = this.ids[at];
      if (id === NO_ENTRY || !this.#entries.isOf(id, address)) continue;
      this.#next = at + 1;
      return id;
    }
    return NO_ENTRY;
  }

  /** An entry was removed from memory. It may be one of these. */
  forget(): void {
    this.#end = 0;
  }
}
