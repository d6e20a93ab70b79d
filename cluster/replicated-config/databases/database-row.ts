/** Persists the flush and swap state in the `databases` metadata row. */
import type { Log } from '../../ports/log.js';
import type { Store } from '../../ports/store.js';
import { DB_COUNT } from '../../ring/address.js';
import type { RowFormat } from '../../storage/disk/durable-row.js';
import { loadRow, rowKey } from '../config-row.js';
import { decodeRow, encodeRow, type StoredDatabases } from './database-message.js';
import { UNTOUCHED } from './database-state.js';

export async function loadDatabases(store: Store, log: Log): Promise<StoredDatabases> {
  const kept = await loadRow(store, 'databases', decodeRow);
  if (kept === undefined) return { state: UNTOUCHED, swept: new Array<number>(DB_COUNT).fill(0) };
  log.debug({ watermarks: kept.state.watermarks.join(' ') }, 'databases were flushed or swapped before');
  return kept;
}

export const DATABASE_ROW: RowFormat<StoredDatabases> = { key: rowKey('databases'), encode: encodeRow };
