/** HOT PATH. When many requests arrive at once, prefetches the memory of their keys before the first of them runs. */
import type { Address } from '../../ring/address.js';
import type { Entry } from './entry.js';
import { type EntryTable, NO_ENTRY } from './entry-table.js';
import type { KeyIndex } from './key-index.js';
import { KEYS_AHEAD_MAX } from './limits.js';
import type { RecordObserver } from './record-observer.js';

export class KeysAhead {
  /** The sum of what was read. It keeps V8 from removing the prefetch reads. */
  seen = 0;

  readonly #entries: EntryTable;
  readonly #walker: Entry;
  readonly #index: KeyIndex;
  readonly #observer: RecordObserver;
  readonly #hashes = new Int32Array(KEYS_AHEAD_MAX);
  readonly #next: NextEntries;
  #count = 0;

  /** `next` receives the entries that were found in `index`. */
  constructor(entries: EntryTable, index: KeyIndex, next: NextEntries, observer: RecordObserver) {
    this.#entries = entries;
    this.#walker = entries.walker();
    this.#index = index;
    this.#next = next;
    this.#observer = observer;
  }

  /** A request for the key `bytes[start .. end)` will run soon. */
  expect(db: number, bytes: Buffer, start: number, end: number): void {
    this.#expect(this.#index.hashOf(db, bytes, start, end));
  }

  /** As `expect`, for a key that has its address already. */
  expectRow(address: Address): void {
    this.#expect(this.#index.hashOfAddress(address));
  }

  /** The same keys are looked up once more. */
  again(): void {
    this.#next.again();
  }

  /** No more keys follow. The first request runs next. It may write. */
  fetch(): void {
    const count = this.#fetch();
    const { ids } = this.#next;
    let seen = 0;
    for (let i = 0; i < count; i++) {
      if (ids[i] !== NO_ENTRY) seen ^= this.#observer.near(this.#entries.moveTo(ids[i], this.#walker));
    }
    this.seen ^= seen;
  }

  /** As `fetch`, where the keys are only read. */
  fetchToRead(): void {
    this.#fetch();
  }

  /** Returns how many entries are next. */
  #fetch(): number {
    const count = this.#count;
    this.#count = 0;
    if (count < 2) return 0;
    const hashes = this.#hashes;
    const { ids } = this.#next;
    let seen = 0;
    // A loop of its own: the processor waits for many reads at once only if little stands between them.
    for (let i = 0; i < count; i++) seen ^= this.#index.peek(hashes[i]);
    for (let i = 0; i < count; i++) ids[i] = this.#index.likely(hashes[i]);
    this.#next.begin(count);
    this.seen ^= seen ^ this.#entries.bringNear(ids, 0, count);
    return count;
  }

  #expect(hash: number): void {
    this.#hashes[this.#count++] = hash;
    if (this.#count === KEYS_AHEAD_MAX) this.fetch();
  }
}

/** How many entries are compared with a key. An earlier one may have been asked for twice, or not at all. */
const TRIES = 2;

/**
 * The entries that will probably be looked up next, in order. A key is compared with the next of them, which
 * saves its hash and the search in the index. The order is a guess: if it is wrong, the index finds the entry.
 */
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
