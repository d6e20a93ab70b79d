/**
 * The metadata row `keyspaces`: the texts (`keyspace-text.ts`) of all configurations under which writes that concern
 * this node may have been acknowledged since its last fill. The first is its own.
 */
import { tryDecode } from '../../bytes/byte-fields.js';
import { decode, encode, restOf, TEXT } from '../../bytes/codecs.js';
import type { Store } from '../../ports/store.js';
import { STORAGE_KIND, storageKey } from '../../storage/disk/layout.js';
import { readRow, writeRows } from '../../storage/disk/store-calls.js';
import { keyspaceText } from './keyspace-text.js';
import type { Keyspaces } from './keyspaces.js';

const KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'keyspaces');
export const KEYSPACE_TEXTS = restOf(TEXT);

/** Longest prefix first. */
type NsByPrefix = readonly (readonly [prefix: string, n: number])[];

/**
 * Records `keyspaces` before the node writes under them, and returns the other configurations on record. A node that
 * `isAlone` has every write. Releases before 1.3.0 kept no record, but left `savedNs` after a clean shutdown. Rejects
 * with `StoreError`, as saving does.
 */
export async function openKeyspaceRecord(
  store: Store,
  keyspaces: Keyspaces,
  savedNs: NsByPrefix,
  isAlone: boolean,
): Promise<string[]> {
  const own = keyspaceText(keyspaces.rows());
  const row = await readRow(store, KEY);
  const stored = (row && tryDecode(() => decode(KEYSPACE_TEXTS, row))) ?? presumedRecord(keyspaces, savedNs);
  const others = isAlone ? [] : stored.filter((text) => text !== own);
  if (stored[0] !== own) await saveKeyspaceRecord(store, [own, ...others]);
  return others;
}

/** Empty unless an N has changed. Its former R and W are unknown, so reads consult all reachable former replicas. */
function presumedRecord(keyspaces: Keyspaces, savedNs: NsByPrefix): string[] {
  const prefixes = new Set([...savedNs.map(([prefix]) => prefix), ...keyspaces.rows().map(({ prefix }) => prefix)]);
  const rows = Array.from(prefixes, (prefix) => {
    const own = keyspaces.of(prefix);
    const [, n = own.n] = savedNs.find(([start]) => prefix.startsWith(start)) ?? [];
    return n === own.n ? { ...own, prefix } : { ...own, prefix, n, r: 1, w: 1 };
  });
  return rows.some(({ prefix, n }) => n !== keyspaces.of(prefix).n) ? [keyspaceText(rows)] : [];
}

export function saveKeyspaceRecord(store: Store, texts: readonly string[]): Promise<void> {
  return writeRows(store, [{ key: KEY, value: encode(KEYSPACE_TEXTS, texts) }], true);
}
