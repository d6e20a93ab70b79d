/**
 * HOT PATH. Memory latency dominates the cost of a short request. The keys of a pipeline, or of all clients in a tick,
 * are therefore looked up together before the first request runs.
 */
import type { Address } from '../../ring/address.js';
import type { Entry } from './entry.js';
import { type EntryTable, NO_ENTRY } from './entry-table.js';
import type { KeyIndex } from './key-index.js';
import { PREFETCH_KEYS_MAX } from './limits.js';
import type { RecordObserver } from './record-observer.js';

export class KeyPrefetcher {
  /** XOR of all prefetched values. Keeps V8 from optimizing the reads away. */
  sink = 0;

  readonly #entries: EntryTable;
  readonly #walker: Entry;
  readonly #index: KeyIndex;
  readonly #observer: RecordObserver;
  readonly #hashes = new Int32Array(PREFETCH_KEYS_MAX);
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

  /** Queues the key `bytes[start .. end)` for prefetching. */
  expect(db: number, bytes: Buffer, start: number, end: number): void {
    this.#expect(this.#index.hashOf(db, bytes, start, end));
  }

  /** Like `expect`, for an address. */
  expectRow(address: Address): void {
    this.#expect(this.#index.hashOfAddress(address));
  }

  /** Prepares for the same keys to be looked up again. */
  rewind(): void {
    this.#next.rewind();
  }

  /** Prefetches the queued keys for reading and writing. Call just before the first request runs. */
  fetch(): void {
    const count = this.#fetch();
    const { ids } = this.#next;
    let seen = 0;
    for (let i = 0; i < count; i++) {
      if (ids[i] !== NO_ENTRY) seen ^= this.#observer.near(this.#entries.moveTo(ids[i], this.#walker));
    }
    this.sink ^= seen;
  }

  /** Like `fetch`, for read-only requests. */
  fetchToRead(): void {
    this.#fetch();
  }

  /** Returns the number of keys prefetched. */
  #fetch(): number {
    const count = this.#count;
    this.#count = 0;
    if (count < 2) return 0;
    const hashes = this.#hashes;
    const { ids } = this.#next;
    let seen = 0;
    // A separate tight loop lets the CPU overlap the cache misses.
    for (let i = 0; i < count; i++) seen ^= this.#index.peek(hashes[i]);
    for (let i = 0; i < count; i++) ids[i] = this.#index.findByHash(hashes[i]);
    this.#next.begin(count);
    this.sink ^= seen ^ this.#entries.prefetch(ids, 0, count);
    return count;
  }

  #expect(hash: number): void {
    this.#hashes[this.#count++] = hash;
    if (this.#count === PREFETCH_KEYS_MAX) this.fetch();
  }
}

/** Number of predicted entries to compare with a key, since an earlier key may have been looked up twice or skipped. */
const TRIES = 2;

/**
 * The entries predicted to be looked up next, in order. A correct prediction saves hashing the key and probing the
 * index; a wrong one falls back to the index.
 */
export class NextEntries {
  /** To be filled before `begin`. NO_ENTRY stands for a key without an entry. */
  readonly ids = new Int32Array(PREFETCH_KEYS_MAX);
  readonly #entries: EntryTable;
  #next = 0;
  #end = 0;

  constructor(entries: EntryTable) {
    this.#entries = entries;
  }

  /** Sets the first `count` entries of `ids` as the expected upcoming lookups, replacing any earlier ones. */
  begin(count: number): void {
    this.#next = 0;
    this.#end = count;
  }

  /** Restarts the prediction from the first entry. */
  rewind(): void {
    this.#next = 0;
  }

  /** Returns the id of the key's entry if it was predicted, otherwise NO_ENTRY. */
  take(address: Address): number {
    const end = Math.min(this.#next + TRIES, this.#end);
    for (let at = this.#next; at < end; at++) {
      const id = this.ids[at];
      if (id === NO_ENTRY || !this.#entries.matches(id, address)) continue;
      this.#next = at + 1;
      return id;
    }
    return NO_ENTRY;
  }

  /** Discards the prediction. Called whenever an entry is removed, since its id may be listed here. */
  clear(): void {
    this.#end = 0;
  }
}
