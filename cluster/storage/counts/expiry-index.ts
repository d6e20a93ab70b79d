import type { Store, StoreWrite } from '../../ports/store.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { type Address, NO_ADDRESS } from '../../ring/address.js';
import { type ExpiryKey, expiryKey, readExpiryKey } from '../disk/layout.js';
import { writeRows } from '../disk/store-calls.js';
import { EXPIRIES_WRITTEN_AFTER_MS, EXPIRY_ROWS } from './limits.js';

const VALUE = Buffer.from([1]);
const SECONDS_MAX = 2 ** 32 - 1;

/**
 * An on-disk index of expiry times for uncached keys. A row is added when a key leaves the cache; the warm-up recreates
 * rows lost in a crash. A row may be stale, because the key may since have been rewritten or reloaded.
 */
export class ExpiryIndex {
  readonly #store: Store;
  readonly #timers: Timers;
  #queued: ExpiryKey[] = [];
  readonly #writing = new Map<readonly ExpiryKey[], Promise<void>>();
  #timer: Timer | undefined;
  /** The first row of the last page. Reads start there, because the store skips deleted rows one by one. */
  #from: ExpiryKey = { seconds: 0, address: NO_ADDRESS };
  /** The lowest time that was stored since the last read began. That read may have passed it. */
  #lowestWrittenS = SECONDS_MAX;

  constructor(store: Store, timers: Timers) {
    this.#store = store;
    this.#timers = timers;
  }

  /** The rows that the store may not have yet. */
  get pending(): ExpiryKey[] {
    return [this.#queued, ...this.#writing.keys()].flat();
  }

  /** HOT PATH when the cache is full. */
  add(address: Address, expiresMs: number): void {
    this.#queued.push({ seconds: Math.min(SECONDS_MAX, Math.floor(expiresMs / 1000)), address });
    if (this.#queued.length >= EXPIRY_ROWS) this.#write();
    else this.#timer ??= this.#timers.after(EXPIRIES_WRITTEN_AFTER_MS, () => this.#write());
  }

  /** Returns up to `pages` times EXPIRY_ROWS rows whose time has passed. Rejects with `StoreError`. */
  async readExpired(nowMs: number, pages = 1): Promise<ExpiryKey[]> {
    const nowS = Math.floor(nowMs / 1000);
    if (this.#lowestWrittenS <= this.#from.seconds) this.#from = { seconds: this.#lowestWrittenS, address: NO_ADDRESS };
    this.#lowestWrittenS = SECONDS_MAX;
    if (nowS <= this.#from.seconds) return [];
    const scan = this.#store.scan(expiryKey(this.#from), expiryKey({ seconds: nowS, address: NO_ADDRESS }));
    try {
      const expiries = (await scan.next(pages * EXPIRY_ROWS)).flatMap(({ key }) => readExpiryKey(key) ?? []);
      this.#from = expiries.at(0) ?? this.#from;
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

  /** Resolves once the store has answered for all rows that were added. */
  flush(): Promise<unknown> {
    if (this.#queued.length > 0) this.#write();
    return Promise.all(this.#writing.values());
  }

  stop(): void {
    this.#timer?.stop();
  }

  #write(): void {
    this.#timer?.stop();
    this.#timer = undefined;
    const expiries = this.#queued;
    this.#queued = [];
    // A key that is overdue goes just ahead of the reader.
    const placed = expiries.map(({ seconds, address }) => ({
      address,
      seconds: Math.max(this.#from.seconds + 1, seconds),
    }));
    const rows = placed.map((expiry): StoreWrite => ({ key: expiryKey(expiry), value: VALUE }));
    let written = (): void => undefined;
    this.#writing.set(
      expiries,
      new Promise((resolve) => {
        written = resolve;
      }),
    );
    this.#store.write(rows, false, (error) => {
      this.#writing.delete(expiries);
      written();
      for (const { seconds } of placed) this.#lowestWrittenS = Math.min(this.#lowestWrittenS, seconds);
      if (error === undefined) return;
      this.#queued = [...expiries, ...this.#queued];
      this.#timer ??= this.#timers.after(EXPIRIES_WRITTEN_AFTER_MS, () => this.#write());
    });
  }
}
