import {
  type DiskSpace,
  type Store,
  StoreError,
  type StoreMemory,
  type StoreRow,
  type StoreScan,
  type StoreWrite,
} from '../../ports/store.js';
import type { Timers } from '../../ports/timers.js';
import { SortedPages } from './sorted-pages.js';

/** Pages are on average at least 42% full, so data within its limit never takes this multiple of the limit. */
const PAGES_FACTOR_MAX = 2.5;
/** The rest is left for writes through other nodes, which do not wait for this one. */
const PAGES_FACTOR_AWAITED = 2.2;

class PageSpace implements DiskSpace, StoreMemory {
  readonly memory: StoreMemory = this;
  dataBytesMax = Number.POSITIVE_INFINITY;

  constructor(private readonly pages: SortedPages) {}

  get bytes(): number {
    return this.pages.bytes;
  }

  get roomBytes(): number {
    return (this.dataBytesMax * PAGES_FACTOR_AWAITED - this.bytes) / PAGES_FACTOR_MAX;
  }

  get isLow(): boolean {
    return this.bytes > this.dataBytesMax * PAGES_FACTOR_MAX;
  }
}

/** The store of `storage memory`. Each operation takes effect during the call, and completes at the end of the tick. */
export class PageStore implements Store {
  readonly #timers: Timers;
  readonly #pages = new SortedPages();
  readonly diskSpace: DiskSpace & { readonly memory: StoreMemory } = new PageSpace(this.#pages);
  #closed: StoreError | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    const error = this.#closed;
    const value = error === undefined ? this.#pages.get(key) : undefined;
    const copy = value && Buffer.from(value);
    this.#timers.endOfTick(() => done(error, copy));
  }

  write(writes: readonly StoreWrite[], _sync: boolean, done: (error: StoreError | undefined) => void): void {
    const error = this.#closed;
    if (error === undefined) this.#apply(writes);
    this.#timers.endOfTick(() => done(error));
  }

  scan(from: Buffer, to: Buffer, isReverse = false): StoreScan {
    const snapshot = this.#pages.snapshot(from, to, isReverse);
    const next = async (count: number, bytesMax = Number.POSITIVE_INFINITY): Promise<StoreRow[]> => {
      await this.#endOfTick();
      if (this.#closed !== undefined) throw this.#closed;
      const rows: StoreRow[] = [];
      for (let bytes = 0; rows.length < count && bytes <= bytesMax;) {
        const { done, value: row } = snapshot.rows.next();
        if (done) break;
        rows.push({ key: Buffer.from(row.key), value: Buffer.from(row.value) });
        bytes += row.value.length;
      }
      return rows;
    };
    return { next, close: () => Promise.resolve(snapshot.release()) };
  }

  close(): Promise<void> {
    this.#closed = new StoreError('the store is closed');
    return this.#endOfTick();
  }

  #apply(writes: readonly StoreWrite[]): void {
    for (const { key, value } of writes) {
      if (value === undefined) this.#pages.delete(key);
      else this.#pages.set(key, value);
    }
  }

  #endOfTick(): Promise<void> {
    return new Promise((resolve) => this.#timers.endOfTick(resolve));
  }
}
