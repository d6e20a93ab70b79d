/**
 * Reads the journal after a crash. If it does not fit in memory, the oldest records are checkpointed to their keys' own
 * rows.
 */

import type { Log } from '../../ports/log.js';
import type { Store, StoreWrite } from '../../ports/store.js';
import { joinBytes } from '../../versioning/encoded.js';
import { RECORD_TRAILER_BYTES, recordError, trailerOf } from '../cache/record.js';
import {
  dataKey,
  isJournalRowKey,
  journalRowKey,
  journalRowNumber,
  kindRange,
  LOSS_ROW,
  STORAGE_KIND,
} from '../disk/layout.js';
import { readRow, writeRows } from '../disk/store-calls.js';
import { readJournalRow } from './journal-row.js';
import {
  BATCH_BYTES_MAX,
  BATCH_ROWS_MAX,
  JOURNAL_SHARE_MAX,
  RECOVERY_LOG_ROWS,
  RECOVERY_ROWS,
  RECOVERY_WINDOW_BYTES,
} from './limits.js';
import { type RecoveredRow, RecoveredRows } from './recovered-rows.js';

export interface RecoveryBounds {
  readonly partitionCount: number;
  /**
   * The replica's memory limit, of which recovered rows may use the journal's share. With 0, all rows are checkpointed.
   */
  readonly memoryBytesMax: number;
  /** Bytes of journal rows to checkpoint at a time. */
  readonly windowBytes?: number;
}

/**
 * Reads the journal. Must run before any other access to records. Rows stay in the store for the replica to checkpoint
 * later; only the oldest rows that exceed the memory limit are checkpointed here. Safe to interrupt and repeat, because
 * rows are checkpointed in order and deleted only afterwards. Corrupt rows are logged and skipped. Rejects with
 * `StoreError`.
 *
 * If the store lost its latest writes (`LOSS_ROW`), rows that were already checkpointed reappear, and a key may have a
 * newer record in the value files. All rows are then checkpointed here, merged with the stored records.
 */
export async function recoverJournal(store: Store, log: Log, bounds: RecoveryBounds): Promise<RecoveredRows> {
  const { partitionCount, memoryBytesMax, windowBytes = RECOVERY_WINDOW_BYTES } = bounds;
  let heldBytesMax = memoryBytesMax * JOURNAL_SHARE_MAX;
  let hasLoss = false;
  const { from, to } = kindRange(STORAGE_KIND.journal);
  const scan = store.scan(from, to);
  let held: RecoveredRow[] = [];
  let heldBytes = 0;
  let read = 0;
  const checkpointOldest = async (): Promise<void> => {
    const window = new Window(log, hasLoss);
    let rows = 0;
    for (; rows < held.length && window.bytes < windowBytes && heldBytes > heldBytesMax; rows++) {
      const row = held[rows];
      if (row === undefined) break;
      window.take(row);
      heldBytes -= row.bytes.length;
    }
    await window.checkpoint(store, held.slice(0, rows));
    held = held.slice(rows);
  };
  try {
    for (;;) {
      const rows = await scan.next(RECOVERY_ROWS);
      for (const { key, value } of rows) {
        if (isJournalRowKey(key) && journalRowNumber(key) === LOSS_ROW) {
          hasLoss = true;
          heldBytesMax = 0;
          continue;
        }
        if (!isJournalRowKey(key) || value.length === 0) {
          log.error({ row: key.toString('hex') }, 'a journal row is damaged');
          continue;
        }
        held.push({ number: journalRowNumber(key), bytes: value });
        heldBytes += value.length;
      }
      read += rows.length;
      while (heldBytes >= heldBytesMax + windowBytes) await checkpointOldest();
      if (rows.length < RECOVERY_ROWS) break;
      if (read % RECOVERY_LOG_ROWS === 0) log.info({ rows: read }, 'reading the journal');
    }
  } finally {
    await scan.close();
  }
  while (heldBytes > heldBytesMax) await checkpointOldest();
  if (hasLoss) await writeRows(store, [{ key: journalRowKey(LOSS_ROW), value: undefined }], true);
  if (read > 0) log.info({ rows: read, held: held.length, heldBytes }, 'the journal was read');
  return new RecoveredRows(partitionCount, held, log);
}

/** Consecutive journal rows. Only the latest record of each key is written. */
class Window {
  /** Bytes of the rows. */
  bytes = 0;
  /** By storage key, as a binary string. An empty record means that the key was removed. */
  readonly latest = new Map<string, Buffer>();
  /** In merge mode, the objects that removed keys had before their removal. */
  readonly #removed = new Map<string, Buffer>();
  readonly #log: Log;
  readonly #isMerged: boolean;

  /** `isMerged` enables merge mode, for when the store may have newer records. */
  constructor(log: Log, isMerged: boolean) {
    this.#log = log;
    this.#isMerged = isMerged;
  }

  take(row: RecoveredRow): void {
    this.bytes += row.bytes.length;
    const fault = readJournalRow(row.bytes, (address, record) => {
      const damage = record.length === 0 ? undefined : recordError(record);
      if (damage !== undefined) {
        this.#log.error({ key: address.key, fault: damage }, 'a journaled record is damaged');
        return;
      }
      const name = dataKey(address).toString('latin1');
      if (this.#isMerged && record.length === 0) this.#remove(name);
      this.latest.set(name, record);
    });
    if (fault !== undefined) this.#log.error({ row: row.number, fault }, 'a journal row is damaged');
  }

  /** Writes the records to the store, then deletes the journal `rows` that they came from. */
  async checkpoint(store: Store, rows: readonly RecoveredRow[]): Promise<void> {
    let writes: StoreWrite[] = [];
    let bytes = 0;
    for (const [name, record] of this.latest) {
      writes.push({ key: Buffer.from(name, 'latin1'), value: record.length === 0 ? undefined : record });
      bytes += record.length;
      if (writes.length < BATCH_ROWS_MAX && bytes < BATCH_BYTES_MAX) continue;
      await this.#write(store, writes);
      writes = [];
      bytes = 0;
    }
    if (writes.length > 0) await this.#write(store, writes);
    for (let at = 0; at < rows.length; at += RECOVERY_ROWS) {
      const deletions = rows
        .slice(at, at + RECOVERY_ROWS)
        .map(({ number }) => ({ key: journalRowKey(number), value: undefined }));
      await writeRows(store, deletions, at + RECOVERY_ROWS >= rows.length);
    }
  }

  #remove(name: string): void {
    const record = this.latest.get(name);
    if (record === undefined || record.length === 0) return;
    const before = this.#removed.get(name);
    this.#removed.set(name, before === undefined ? objectIn(record) : joinBytes(before, objectIn(record)));
  }

  async #write(store: Store, writes: readonly StoreWrite[]): Promise<void> {
    const merge = (write: StoreWrite): Promise<StoreWrite> =>
      mergedWith(store, write, this.#removed.get(write.key.toString('latin1')));
    await writeRows(store, this.#isMerged ? await Promise.all(writes.map(merge)) : writes, false);
  }
}

/** Merges a write with the key's stored record, unless `removed` already covers that record. */
async function mergedWith(store: Store, write: StoreWrite, removed: Buffer | undefined): Promise<StoreWrite> {
  const { key, value } = write;
  // An unreadable row is simply overwritten.
  const stored = await readRow(store, key).catch(() => undefined);
  if (stored === undefined || recordError(stored) !== undefined) return write;
  if (removed !== undefined && joinBytes(removed, objectIn(stored)) === removed) return write;
  // The key may have been rewritten after its removal, bypassing the journal.
  if (value === undefined) return { key, value: stored };
  const joined = joinBytes(objectIn(stored), objectIn(value));
  return { key, value: Buffer.concat([joined, trailerOf(value)]) };
}

function objectIn(record: Buffer): Buffer {
  return record.subarray(0, record.length - RECORD_TRAILER_BYTES);
}
