/** Stores what a node knows of the databases, in the row `databases` of kind meta. */
import type { Log } from '../../ports/log.js';
import { type Store, StoreError } from '../../ports/store.js';
import { DB_COUNT } from '../../ring/address.js';
import type { RowFormat } from '../../storage/disk/kept-row.js';
import { STORAGE_KIND, storageKey } from '../../storage/disk/layout.js';
import { readRow } from '../../storage/disk/store-calls.js';
import { decodeRow, encodeRow, type KeptDatabases } from './database-message.js';
import { UNTOUCHED } from './database-state.js';

const ROW_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'databases');

/** Loads the row. Rejects with `StoreError`, also if the row is damaged, because it may say that data are deleted. */
export async function loadDatabases(store: Store, log: Log): Promise<KeptDatabases> {
  const row = await readRow(store, ROW_KEY);
  if (row === undefined) return { state: UNTOUCHED, swept: new Array<number>(DB_COUNT).fill(0) };
  const kept = decodeRow(row);
  if (kept === undefined) throw new StoreError('the row of the databases is damaged');
  log.debug({ watermarks: kept.state.watermarks.join(' ') }, 'databases were flushed or swapped before');
  return kept;
}

/** For `KeptRow`. */
export const DATABASE_ROW: RowFormat<KeptDatabases> = { key: ROW_KEY, encode: encodeRow };
