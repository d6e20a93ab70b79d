import type { Store, StoreWrite } from '../../ports/store.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Address } from '../../ring/address.js';
import { type ExpiryPlace, expiryKey, expiryRange, readExpiryKey } from '../disk/layout.js';
import { writeRows } from '../disk/store-calls.js';
import { EXPIRIES_WRITTEN_AFTER_MS, EXPIRY_ROWS } from './limits.js';

const VALUE = Buffer.from([1]);
const LOOKS_BACK_S = 60;
const SECONDS_MAX = 2 ** 32 - 1;

/**
 * When values expire that are in the store alone: a row for each such key, made as it leaves memory. What a crash loses of them the
 * warm-up of the next start makes again. A row may say too much: the key may have been written since, or come back into memory.
 */
export class StoredExpiries {
  readonly #store: Store;
  readonly #timers: Timers;
  #next: ExpiryPlace[] = [];
  #timer: Timer | undefined;
  /** All before this second has been looked through. */
  #doneTo = 0;

  constructor(store: Store, timers: Timers) {
    this.#store = store;
    this.#timers = timers;
  }

  /** HOT PATH where memory is full. */
  add(address: Address, expiresMs: number): void {
    this.#next.push({ seconds: Math.min(SECONDS_MAX, Math.floor(expiresMs / 1000)), address });
    if (this.#next.length >= EXPIRY_ROWS) this.#write();
    else this.#timer ??= this.#timers.after(EXPIRIES_WRITTEN_AFTER_MS, () => this.#write());
  }

  /** Up to EXPIRY_ROWS of those that are over. Rejects with `StoreError`. */
  async over(nowMs: number): Promise<ExpiryPlace[]> {
    const nowS = Math.floor(nowMs / 1000);
    if (nowS <= this.#doneTo) return [];
    const { from, to } = expiryRange(this.#doneTo, nowS);
    const scan = this.#store.scan(from, to);
    try {
      const places = (await scan.next(EXPIRY_ROWS)).flatMap(({ key }) => readExpiryKey(key) ?? []);
      // The store passes what was deleted one by one: not each time. What is on its way to it now is not passed over.
      this.#doneTo = Math.max(this.#doneTo, (places.at(-1)?.seconds ?? 0) - LOOKS_BACK_S);
      return places;
    } finally {
      await scan.close();
    }
  }

  /** They were seen to. Rejects with `StoreError`. */
  remove(places: readonly ExpiryPlace[]): Promise<void> {
    return writeRows(
      this.#store,
      places.map((place) => ({ key: expiryKey(place), value: undefined })),
      false,
    );
  }

  /** Writes no more. */
  stop(): void {
    this.#timer?.stop();
  }

  #write(): void {
    this.#timer?.stop();
    this.#timer = undefined;
    const places = this.#next;
    this.#next = [];
    const rows = places.map(({ seconds, address }): StoreWrite => {
      return { key: expiryKey({ address, seconds: Math.max(this.#doneTo, seconds) }), value: VALUE };
    });
    this.#store.write(rows, false, (error) => {
      if (error === undefined) return;
      this.#next = [...places, ...this.#next];
      this.#timer ??= this.#timers.after(EXPIRIES_WRITTEN_AFTER_MS, () => this.#write());
    });
  }
}
