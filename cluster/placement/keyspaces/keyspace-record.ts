/**
 * The metadata row `keyspaces`: the texts (`keyspace-text.ts`) of all configurations under which writes that concern
 * this node may have been acknowledged since its last fill. The first is its own.
 */
import { tryDecode } from '../../bytes/byte-fields.js';
import { decode, encode, restOf, TEXT } from '../../bytes/codecs.js';
import type { Store } from '../../ports/store.js';
import { STORAGE_KIND, storageKey } from '../../storage/disk/layout.js';
import { readRow, writeRows } from '../../storage/disk/store-calls.js';

const KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'keyspaces');
export const KEYSPACE_TEXTS = restOf(TEXT);

/**
 * Records `own` before the node writes under it, and returns the other configurations on record. A node that `isAlone`
 * has every write, and a directory of an earlier release has no record. Rejects with `StoreError`, as saving does.
 */
export async function openKeyspaceRecord(store: Store, own: string, isAlone: boolean): Promise<string[]> {
  const row = await readRow(store, KEY);
  const stored = (row && tryDecode(() => decode(KEYSPACE_TEXTS, row))) ?? [];
  const others = isAlone ? [] : stored.filter((text) => text !== own);
  if (stored[0] !== own) await saveKeyspaceRecord(store, [own, ...others]);
  return others;
}

export function saveKeyspaceRecord(store: Store, texts: readonly string[]): Promise<void> {
  return writeRows(store, [{ key: KEY, value: encode(KEYSPACE_TEXTS, texts) }], true);
}
