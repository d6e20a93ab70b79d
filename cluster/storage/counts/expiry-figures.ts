import type { Address } from '../../ring/address.js';
import { siblingExpiryMs } from '../../versioning/codec.js';
import { newestLiveSibling } from '../../versioning/encoded.js';
import type { Entry } from '../cache/entry.js';
import { EXPIRING } from '../cache/record.js';
import { EXPIRY_SAMPLE_STEPS } from './limits.js';

/** The weight of a new sample against the earlier ones. */
const NEW_SHARE = 0.1;

/**
 * Figures for `INFO` about keys that expire. Nothing happens at the moment when a key expires. It counts as expired
 * when its record here is overwritten or removed. So each of its N nodes counts it once.
 */
export class ExpiryFigures {
  /** Keys that had expired when they were overwritten, deleted or reaped. */
  expired = 0;
  /** Is told of each of them, during the write that ends it. */
  heard: ((address: Address, expiryMs: number) => void) | undefined = undefined;
  readonly #averagesMs = new Map<number, number>();
  readonly #walks = new Map<number, Iterator<Entry>>();

  constructor(
    private readonly nowMs: () => number,
    private readonly entriesOf: (db: number) => Iterable<Entry>,
  ) {}

  /** HOT PATH, for keys with an expiry. The record of `key` is removed, or replaced by `next`. */
  leaves(key: Pick<Entry, 'address'>, record: Buffer, next: Buffer | undefined): void {
    const expiryMs = expiryOf(record);
    // A merge can replace the record by one with the same expired value. That does not count.
    if (expiryMs > this.nowMs() || (next !== undefined && expiryOf(next) === expiryMs)) return;
    this.expired++;
    this.heard?.(key.address, expiryMs);
  }

  /**
   * The average time to live of the database's keys in ms, from samples of this and earlier calls. 0: none was found.
   * Each call looks at a few keys in memory, following those of the previous call.
   */
  averageTtlMs(db: number): number {
    const nowMs = this.nowMs();
    let sumMs = 0;
    let count = 0;
    for (let step = 0; step < EXPIRY_SAMPLE_STEPS; step++) {
      const entry = this.#next(db);
      if (entry === undefined) break;
      const record = entry.standing === EXPIRING ? entry.record : undefined;
      const leftMs = record === undefined ? 0 : expiryOf(record) - nowMs;
      if (leftMs <= 0) continue;
      sumMs += leftMs;
      count++;
    }
    const before = this.#averagesMs.get(db);
    if (count === 0) return Math.round(before ?? 0);
    const sampleMs = sumMs / count;
    const averageMs = before === undefined ? sampleMs : before + (sampleMs - before) * NEW_SHARE;
    this.#averagesMs.set(db, averageMs);
    return Math.round(averageMs);
  }

  /** Resets the count. */
  reset(): void {
    this.expired = 0;
  }

  /** The next entry. Undefined at the end of the table; the next call starts again. */
  #next(db: number): Entry | undefined {
    let walk = this.#walks.get(db);
    if (walk === undefined) {
      walk = this.entriesOf(db)[Symbol.iterator]();
      this.#walks.set(db, walk);
    }
    const { value, done } = walk.next();
    if (done !== true) return value;
    this.#walks.delete(db);
    return undefined;
  }
}

/** The expiry of the newest value; 0 if it has none. */
function expiryOf(record: Buffer): number {
  const at = newestLiveSibling(record, 0);
  return at < 0 ? 0 : siblingExpiryMs(record, at);
}
