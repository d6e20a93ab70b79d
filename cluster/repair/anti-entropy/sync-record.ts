/** The row in which a node records that it has all writes from before the current rule for zones and machines. */
import { tryDecode } from '../../bytes/byte-fields.js';
import { decode, encode, fieldsOf, U8, U32, type ValueOf } from '../../bytes/codecs.js';
import type { Store } from '../../ports/store.js';
import { STORAGE_KIND, storageKey } from '../../storage/disk/layout.js';
import { readRow, writeRows } from '../../storage/disk/store-calls.js';

const KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'synced under');
/** `events` is the length of the membership log, which grows whenever a node changes its rule, zone or machine. */
const RECORD = fieldsOf({ events: U32, writeZones: U8, writeMachines: U8 });

export type SyncRecord = ValueOf<typeof RECORD>;

/** Rejects with `StoreError`, as `saveSyncRecord` does. */
export async function loadSyncRecord(store: Store): Promise<SyncRecord | undefined> {
  const row = await readRow(store, KEY);
  return row && tryDecode(() => decode(RECORD, row));
}

export function saveSyncRecord(store: Store, record: SyncRecord): Promise<void> {
  return writeRows(store, [{ key: KEY, value: encode(RECORD, record) }], true);
}
