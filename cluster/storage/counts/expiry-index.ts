import type { Store, StoreWrite } from '../../ports/store.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Address } from '../../ring/address.js';
import { type ExpiryKey, expiryKey, expiryRange, readExpiryKey } from '../disk/layout.js';
import { writeRows } from '../disk/store-calls.js';
import { EXPIRIES_WRITTEN_AFTER_MS, EXPIRY_ROWS } from './limits.js';

const VALUE = Buffer.from([1]);
const LOOKBACK_S = 60;
const SECONDS_MAX = 2 ** 32 - 1;

/**
 * An on-disk index of expiry times for uncached keys. A row is added when a key leaves the cache; the warm-up recreates
 * rows lost in a crash. A row may be stale, because the key may since have been rewritten or reloaded.
 */
export class ExpiryIndex {
  readonly #store: Store;
  readonly #timers: Timers;
  #queued: ExpiryKey[] = [];
  #timer: Timer | undefined;
  /** Rows before this Unix time, in seconds, have been processed. */
  #doneTo = 0;

  constructor(store: Store, timers: Timers) {
    this.#store = store;
    this.#timers = timers;
  }

  /** HOT PATH when the cache is full. */
  add(address: Address, expiresMs: number): void {
    this.#queued.push({ seconds: Math.min(SECONDS_MAX, Math.floor(expiresMs / 1000)), address });
    if (this.#queued.length >= EXPIRY_ROWS) this.#write();
    else this.#timer ??= this.#timers.after(EXPIRIES_WRITTEN_AFTER_MS, () => this.#write());
  }

  /** Returns up to EXPIRY_ROWS rows whose time has passed. Rejects with `StoreError`. */
  async readExpired(nowMs: number): Promise<ExpiryKey[]> {
    const nowS = Math.floor(nowMs / 1000);
    if (nowS <= this.#doneTo) return [];
    const { from, to } = expiryRange(this.#doneTo, nowS);
    const scan = this.#store.scan(from, to);
    try {
      const expiries = (await scan.next(EXPIRY_ROWS)).flatMap(({ key }) => readExpiryKey(key) ?? []);
      // Advance the cursor, because the store skips deleted rows one by one. Keep a margin, so that rows still being
      // written are not missed.
      this.#doneTo = Math.max(this.#doneTo, (expiries.at(-1)?.seconds ?? 0) - LOOKBACK_S);
      return expiries;
    } finally {
      await scan.close();
    }
  }

  /** Deletes processed rows. Rejects with `StoreError`. */
  remove(expiries: readonly ExpiryKey[]): Promise<void> {
    return writeRows(
      this.#store,
      expiries.map((expiry) => ({ key: expiryKey(expiry), value: undefined })),
      false,
    );
  }

  stop(): void {
    this.#timer?.stop();
  }

  #write(): void {
    this.#timer?.stop();
    this.#timer = undefined;
    const expiries = this.#queued;
    this.#queued = [];
    const rows = expiries.map(({ seconds, address }): StoreWrite => {
      return { key: expiryKey({ address, seconds: Math.max(this.#doneTo, seconds) }), value: VALUE };
    });
    this.#store.write(rows, false, (error) => {
      if (error === undefined) return;
      this.#queued = [...expiries, ...this.#queued];
      this.#timer ??= this.#timers.after(EXPIRIES_WRITTEN_AFTER_MS, () => this.#write());
    });
  }
}
