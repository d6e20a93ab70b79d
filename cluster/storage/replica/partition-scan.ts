import type { Store, StoreRow } from '../../ports/store.js';
import { type Address, compareCursors } from '../../ring/address.js';
import type { Entry } from '../cache/entry.js';
import { storedAddress } from '../disk/layout.js';
import { SCAN_BYTES, SCAN_ROWS } from './limits.js';

/** A key of a partition, as it was when the scan began. */
export interface ScannedRow {
  readonly address: Address;
  /** The object and its trailer. A copy that later writes do not change. */
  readonly record: Buffer;
}

/**
 * Receives rows in (db, key) order. Rows with the same `part` come from one snapshot. Returning false ends the scan.
 */
export type TakeRows = (rows: readonly ScannedRow[], part: number) => boolean | Promise<boolean>;

/** Returns the part of a record that a scan should yield, or undefined to skip it. */
export type RecordFilter = (db: number, record: Buffer) => Buffer | undefined;

/**
 * Scans the store from `from` to `to`, overlaid with the `dirty` entries, which must be collected in the same tick as
 * this call. Skips the rows that `isDamaged` reports. Rejects with `StoreError`.
 */
export async function scanMerged(
  store: Pick<Store, 'scan'>,
  isDamaged: (row: StoreRow) => boolean,
  from: Buffer,
  to: Buffer,
  dirty: readonly Entry[],
  takeRows: (rows: readonly ScannedRow[]) => Promise<boolean>,
  filter: RecordFilter = (_db, record) => record,
): Promise<void> {
  const over = overlay(dirty);
  const scan = store.scan(from, to);
  let at = 0;
  try {
    for (;;) {
      const stored = await scan.next(SCAN_ROWS, SCAN_BYTES);
      const rows: ScannedRow[] = [];
      for (const row of stored) {
        if (isDamaged(row)) continue;
        const here = { address: storedAddress(row.key), record: row.value };
        let next = over[at];
        while (next !== undefined && compareCursors(next.address, here.address) < 0) {
          take(next, rows, filter);
          next = over[++at];
        }
        if (next !== undefined && compareCursors(next.address, here.address) === 0) {
          take(next, rows, filter);
          at++;
        } else {
          take(here, rows, filter);
        }
      }
      const ended = stored.length === 0;
      if (ended) for (const row of over.slice(at)) take(row, rows, filter);
      if (rows.length > 0 && !(await takeRows(rows))) return;
      if (ended) return;
    }
  } finally {
    await scan.close();
  }
}

/** A row from memory. Without a record the key is deleted, whatever the store still has. */
interface OverlayRow {
  readonly address: Address;
  readonly record: Buffer | undefined;
}

/** Copies the rows at once, because entries and records change during the scan. */
function overlay(dirty: readonly Entry[]): OverlayRow[] {
  const rows = dirty.map(({ address, record }) => ({ address, record: record && Buffer.from(record) }));
  return rows.sort((a, b) => compareCursors(a.address, b.address));
}

function take(row: OverlayRow, rows: ScannedRow[], filter: RecordFilter): void {
  const record = row.record && filter(row.address.db, row.record);
  if (record !== undefined) rows.push({ address: row.address, record });
}
