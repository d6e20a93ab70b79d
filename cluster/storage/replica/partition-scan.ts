import type { Log } from '../../ports/log.js';
import type { Store, StoreRow } from '../../ports/store.js';
import { type Address, compareMarks } from '../../ring/address.js';
import type { Entry } from '../cache/entry.js';
import { recordFault } from '../cache/record.js';
import { storedAddress } from '../disk/layout.js';
import { SCAN_ROWS } from './limits.js';

/** A key of a partition, as it was when the scan began. */
export interface ScannedRow {
  readonly address: Address;
  /** The object, then the note. It never changes. */
  readonly record: Buffer;
}

/** Takes rows in the order of (db, key). All rows of a part are as they were at one moment. Returning false ends the scan. */
export type TakeRows = (rows: readonly ScannedRow[], part: number) => boolean | Promise<boolean>;

/** What a scan shows of a record. Undefined: nothing. */
export type ShownRecord = (db: number, record: Buffer) => Buffer | undefined;

/**
 * The rows of the store between `from` and `to`, combined with the entries that the store may not have yet. `dirty`
 * must be those of the moment of the call. Rejects with `StoreError`.
 */
export async function scanMerged(
  store: Store,
  log: Log,
  from: Buffer,
  to: Buffer,
  dirty: readonly Entry[],
  takeRows: (rows: readonly ScannedRow[]) => Promise<boolean>,
  shown: ShownRecord = (_db, record) => record,
): Promise<void> {
  const over = overlay(dirty);
  const scan = store.scan(from, to);
  let at = 0;
  try {
    for (;;) {
      const stored = await scan.next(SCAN_ROWS);
      const rows: ScannedRow[] = [];
      for (const row of stored) {
        const here = readRow(row, log);
        if (here === undefined) continue;
        let next = over[at];
        while (next !== undefined && compareMarks(next.address, here.address) < 0) {
          take(next, rows, shown);
          next = over[++at];
        }
        if (next !== undefined && compareMarks(next.address, here.address) === 0) {
          take(next, rows, shown);
          at++;
        } else {
          take(here, rows, shown);
        }
      }
      const ended = stored.length < SCAN_ROWS;
      if (ended) for (const row of over.slice(at)) take(row, rows, shown);
      if (rows.length > 0 && !(await takeRows(rows))) return;
      if (ended) return;
    }
  } finally {
    await scan.close();
  }
}

/** The row. Undefined, with a line in the log, if it is damaged. */
export function readRow(row: StoreRow, log: Log): ScannedRow | undefined {
  const fault = recordFault(row.value);
  if (fault === undefined) return { address: storedAddress(row.key), record: row.value };
  log.error({ key: row.key.toString('hex'), fault }, 'a stored record is damaged');
  return undefined;
}

/** A row from memory. Without a record the key is deleted, whatever the store still has. */
interface OverlayRow {
  readonly address: Address;
  readonly record: Buffer | undefined;
}

/** Copies the rows at once, because entries and records change during the scan. */
function overlay(dirty: readonly Entry[]): OverlayRow[] {
  const rows = dirty.map(({ address, record }) => ({ address, record: record && Buffer.from(record) }));
  return rows.sort((a, b) => compareMarks(a.address, b.address));
}

function take(row: OverlayRow, rows: ScannedRow[], shown: ShownRecord): void {
  const record = row.record && shown(row.address.db, row.record);
  if (record !== undefined) rows.push({ address: row.address, record });
}
