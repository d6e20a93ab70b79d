/** Persists the flush and swap state in the `databases` metadata row. */
import type { Log } from '../../ports/log.js';
import { type Store, StoreError } from '../../ports/store.js';
import { DB_COUNT } from '../../ring/address.js';
import type { RowFormat } from '../../storage/disk/durable-row.js';
import { STORAGE_KIND, storageKey } from '../../storage/disk/layout.js';
import { readRow } from '../../storage/disk/store-calls.js';
import { decodeRow, encodeRow, type StoredDatabases } from './database-message.js';
import { UNTOUCHED } from './database-state.js';

const ROW_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'databases');

/**
 * Loads the row. Rejects with `StoreError` even for a damaged row, because ignoring it could resurrect flushed data.
 */
export async function loadDatabases(store: Store, log: Log): Promise<StoredDatabases> {
  const row = await readRow(store, ROW_KEY);
  if (row === undefined) return { state: UNTOUCHED, swept: new Array<number>(DB_COUNT).fill(0) };
  const kept = decodeRow(row);
  if (kept === undefined) throw new StoreError('the row of the databases is damaged');
  log.debug({ watermarks: kept.state.watermarks.join(' ') }, 'databases were flushed or swapped before');
  return kept;
}

export const DATABASE_ROW: RowFormat<StoredDatabases> = { key: ROW_KEY, encode: encodeRow };
