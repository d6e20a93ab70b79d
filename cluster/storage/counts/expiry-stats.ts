import { type Clock, wallSpanMs } from '../../ports/clock.js';
import { type Address, isElement, type KeyCursor } from '../../ring/address.js';
import { siblingExpiryMs } from '../../versioning/codec.js';
import { dotAt, newestLiveSibling, siblingsOffset } from '../../versioning/encoded.js';
import type { Dot } from '../../versioning/object.js';
import type { Entry } from '../cache/entry.js';
import { EXPIRING, isLiveRecord, recordExpiryMs } from '../cache/record.js';
import { EXPIRY_SAMPLE_STEPS, LATE_EXPIRY_MS } from './limits.js';

/** Weight of a new sample in the moving average. */
const SAMPLE_WEIGHT = 0.1;

/**
 * Expiry statistics for `INFO`. A key is counted as expired when its local record is overwritten or removed, not at its
 * expiry time. Each of its N replicas therefore counts it once.
 */
export class ExpiryStats {
  /** Keys that had expired when they were overwritten, deleted or reaped. */
  expired = 0;
  /** Those of them that the expiry sweep found. */
  expiredBySweep = 0;
  /** Called for each expired key, during the write that replaces or removes it. */
  onExpired: ((address: Address, expiryMs: number) => void) | undefined = undefined;
  /** The same for each expired field of a large hash, with the dot of its row. */
  onFieldExpired: ((address: Address, expiryMs: number, dot: Dot) => void) | undefined = undefined;
  /** Returns the counter from which the row's expired data is kept (see `Settling.renewable`). */
  renewable: (row: KeyCursor) => number = () => 0;
  readonly #averagesMs = new Map<number, number>();
  readonly #walks = new Map<number, Iterator<Entry>>();

  constructor(
    private readonly clock: Pick<Clock, 'nowMs' | 'advancedWithinMs'>,
    private readonly entriesOf: (db: number) => Iterable<Entry>,
    private readonly isFlushed: (db: number, record: Buffer) => boolean,
  ) {}

  /** HOT PATH for keys with an expiry. Called when the key's record is removed, or replaced by `next`. */
  recordRemoval(key: Pick<Entry, 'address' | 'db'>, record: Buffer, next: Buffer | undefined): void {
    const isField = isElement(key);
    if (isField && this.onFieldExpired === undefined) return;
    const expiryMs = recordExpiryMs(record);
    // A merge can replace the record by one with the same expired value. That does not count.
    if (expiryMs > this.clock.nowMs() || (next !== undefined && recordExpiryMs(next) === expiryMs)) return;
    if (isField) this.onFieldExpired?.(key.address, expiryMs, dotAt(record, newestLiveSibling(record, 0)));
    else {
      this.expired++;
      this.onExpired?.(key.address, expiryMs);
    }
  }

  /** Called when `object` expired before it could be stored, so that its tombstone replaces `record`. */
  recordLateArrival(address: Address, record: Buffer | undefined, object: Buffer): void {
    const expiryMs = recordExpiryMs(object);
    if (expiryMs <= this.clock.nowMs() - wallSpanMs(this.clock, LATE_EXPIRY_MS)) return;
    // An earlier version with this expiry is counted by `recordRemoval`. If the record is its tombstone, a read may
    // have brought that from another replica, so the listener may not know yet.
    const isSame = record !== undefined && siblingExpiryMs(record, siblingsOffset(record)) === expiryMs;
    if (isSame && isLiveRecord(record)) return;
    if (!isSame) this.expired++;
    this.onExpired?.(address, expiryMs);
  }

  /**
   * Returns a moving average of the database's TTLs in ms, or 0 if none was sampled. Each call samples a few cached
   * keys, resuming where the previous call stopped.
   */
  averageTtlMs(db: number): number {
    const nowMs = this.clock.nowMs();
    let sumMs = 0;
    let count = 0;
    for (let step = 0; step < EXPIRY_SAMPLE_STEPS; step++) {
      const entry = this.#next(db);
      if (entry === undefined) break;
      const record = entry.liveness === EXPIRING ? entry.record : undefined;
      const leftMs = record === undefined || this.isFlushed(db, record) ? 0 : recordExpiryMs(record) - nowMs;
      if (leftMs <= 0) continue;
      sumMs += leftMs;
      count++;
    }
    const before = this.#averagesMs.get(db);
    if (count === 0) return Math.round(before ?? 0);
    const sampleMs = sumMs / count;
    const averageMs = before === undefined ? sampleMs : before + (sampleMs - before) * SAMPLE_WEIGHT;
    this.#averagesMs.set(db, averageMs);
    return Math.round(averageMs);
  }

  /** Runs a synchronous step of the expiry sweep, and counts the keys that it expires. */
  countSwept(step: () => void): void {
    const before = this.expired;
    step();
    this.expiredBySweep += this.expired - before;
  }

  /** Forgets the TTLs sampled from a database that was flushed. */
  flushed(db: number): void {
    this.#averagesMs.delete(db);
    this.#walks.delete(db);
  }

  reset(): void {
    this.expired = 0;
    this.expiredBySweep = 0;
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
