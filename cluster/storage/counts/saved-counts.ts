/**
 * How many keys a node had, in its store: it takes some time to count them anew after a start, and a `DBSIZE` of next to nothing looks
 * like lost data meanwhile.
 *
 * ```
 *   flushed up to, 16 × u64                                                     by database
 *   C × | partition u16 | db u8 | live u32 | expiring u32 | dead u32 |          where there is anything
 * ```
 *
 * Of further databases it is not kept up to where they were flushed: after a crash in the minute of a flush they are counted too high
 * until they have been counted anew.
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

  /** Saves them again and again: a crash finds them nearly right. */
  start(): void {
    this.#timer ??= this.#timers.every(COUNTS_SAVED_MS, () => void this.save());
  }

  stop(): void {
    this.#timer?.stop();
  }

  /** To be called once the watermarks are known. What can't be read is counted as if it had never been saved. */
  recall(): Promise<void> {
    return new Promise((resolve) => {
      this.#store.get(ROW_KEY, (_error, row) => {
        if (row !== undefined) this.#take(row);
        resolve();
      });
    });
  }

  /** Never rejects: a store that can't write has worse to tell. */
  save(): Promise<void> {
    const row = this.#row();
    if (this.#saved?.equals(row) === true) return Promise.resolve();
    return new Promise((resolve) => {
      this.#store.write([{ key: ROW_KEY, value: row }], false, (error) => {
        if (error === undefined) this.#saved = row;
        resolve();
      });
    });
  }

  #take(row: Buffer): void {
    for (let at = HEADER_BYTES; at + TALLY_BYTES <= row.length; at += TALLY_BYTES) {
      const partition = readU16(row, at);
      const db = row.readUInt8(at + 2);
      // Flushed since: what is there now is nothing of that.
      const isFlushed = db < FIRST_DB_COUNT && readU64(row, db * 8) !== this.#watermarks.of(db);
      if (isFlushed || db >= DB_COUNT || partition >= this.#partitionCount) continue;
      const tally = { live: readU32(row, at + 3), expiring: readU32(row, at + 7), dead: readU32(row, at + 11) };
      this.#counts.recall(partition as Partition, db, tally);
    }
  }

  #row(): Buffer {
    const header = Buffer.alloc(HEADER_BYTES);
    const parts = [header];
    for (let db = 0; db < FIRST_DB_COUNT; db++) writeU64(header, db * 8, this.#watermarks.of(db));
    for (let db = 0; db < this.#counts.dbEnd; db++) {
      for (let partition = 0; partition < this.#partitionCount; partition++) {
        const { live, expiring, dead } = this.#counts.shown(partition as Partition, db);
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
