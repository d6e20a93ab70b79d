/**
 * Persists a node's key counts. Recounting after a start takes time, during which a near-zero `DBSIZE` would look like
 * data loss.
 *
 * ```
 *   flush watermarks, 16 × u64                                                  by database
 *   C × | partition u16 | db u8 | live u32 | expiring u32 | dead u32 |          non-empty tallies only
 * ```
 *
 * Watermarks of higher databases are not saved. After a crash within a minute of a flush, their counts are too high
 * until recounted.
 */

import { readU16, readU32, readU64, writeU16, writeU32, writeU64 } from '../../bytes/words.js';
import type { Store } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { DB_COUNT } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { FIRST_DB_COUNT, STORAGE_KIND, storageKey } from '../disk/layout.js';
import type { KeyCounts } from './key-counts.js';
import { COUNTS_SAVED_MS } from './limits.js';
import type { Watermarks } from './watermarks.js';

const ROW_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'key counts');
const HEADER_BYTES = FIRST_DB_COUNT * 8;
const TALLY_BYTES = 15;

export class SavedCounts {
  readonly #timers: World['timers'];
  readonly #store: Store;
  readonly #counts: KeyCounts;
  readonly #watermarks: Watermarks;
  readonly #partitionCount: number;
  #timer: Timer | undefined;
  #saved: Buffer | undefined;

  constructor(
    { timers }: Pick<World, 'timers'>,
    store: Store,
    counts: KeyCounts,
    watermarks: Watermarks,
    partitionCount: number,
  ) {
    this.#timers = timers;
    this.#store = store;
    this.#counts = counts;
    this.#watermarks = watermarks;
    this.#partitionCount = partitionCount;
  }

  /** Saves the counts periodically, so that they are nearly current after a crash. */
  start(): void {
    this.#timer ??= this.#timers.every(COUNTS_SAVED_MS, () => void this.save());
  }

  stop(): void {
    this.#timer?.stop();
  }

  /** Call once the watermarks are known. An unreadable row is treated as missing. */
  restore(): Promise<void> {
    return new Promise((resolve) => {
      this.#store.get(ROW_KEY, (_error, row) => {
        if (row !== undefined) this.#decode(row);
        resolve();
      });
    });
  }

  /** Never rejects: a failing store is reported by more important writes. */
  save(): Promise<void> {
    const row = this.#encode();
    if (this.#saved?.equals(row) === true) return Promise.resolve();
    return new Promise((resolve) => {
      this.#store.write([{ key: ROW_KEY, value: row }], false, (error) => {
        if (error === undefined) this.#saved = row;
        resolve();
      });
    });
  }

  #decode(row: Buffer): void {
    for (let at = HEADER_BYTES; at + TALLY_BYTES <= row.length; at += TALLY_BYTES) {
      const partition = readU16(row, at);
      const db = row.readUInt8(at + 2);
      // The saved counts are obsolete if the database has been flushed since.
      const isFlushed = db < FIRST_DB_COUNT && readU64(row, db * 8) !== this.#watermarks.of(db);
      if (isFlushed || db >= DB_COUNT || partition >= this.#partitionCount) continue;
      const tally = { live: readU32(row, at + 3), expiring: readU32(row, at + 7), dead: readU32(row, at + 11) };
      this.#counts.restore(partition as Partition, db, tally);
    }
  }

  #encode(): Buffer {
    const header = Buffer.alloc(HEADER_BYTES);
    const parts = [header];
    for (let db = 0; db < FIRST_DB_COUNT; db++) writeU64(header, db * 8, this.#watermarks.of(db));
    for (let db = 0; db < this.#counts.dbEnd; db++) {
      for (let partition = 0; partition < this.#partitionCount; partition++) {
        const { live, expiring, dead } = this.#counts.reported(partition as Partition, db);
        if (live === 0 && dead === 0) continue;
        const tally = Buffer.allocUnsafe(TALLY_BYTES);
        writeU16(tally, 0, partition);
        tally[2] = db;
        writeU32(tally, 3, live);
        writeU32(tally, 7, expiring);
        writeU32(tally, 11, dead);
        parts.push(tally);
      }
    }
    return Buffer.concat(parts);
  }
}
