/** Persists each category of replicated configuration in one metadata row. */
import { type Store, StoreError } from '../ports/store.js';
import type { RowFormat } from '../storage/disk/durable-row.js';
import { STORAGE_KIND, storageKey } from '../storage/disk/layout.js';
import { readRow } from '../storage/disk/store-calls.js';
import { decodePart, encodePart } from './config-message.js';
import { type ConfigState, EMPTY_CONFIG } from './config-state.js';

/** Row names are part of the disk format: never change them. */
export type ConfigRowName =
  'libraries' | 'users' | 'configured users' | 'past users' | 'following' | 'indexes' | 'strict keyspaces';

export function configRow(name: ConfigRowName): RowFormat<ConfigState> {
  return { key: rowKey(name), encode: encodePart };
}

export function rowKey(name: string): Buffer {
  return storageKey(STORAGE_KIND.meta, 0, 0, name);
}

/** Resolves to undefined for a missing row. Rejects a damaged one, because ignoring it could undo deletions. */
export async function loadRow<T>(store: Store, name: string, decode: (row: Buffer) => T): Promise<T | undefined> {
  const row = await readRow(store, rowKey(name));
  if (row === undefined) return undefined;
  const state = decode(row);
  if (state === undefined) throw new StoreError(`the stored ${name} row is damaged`);
  return state;
}

export async function loadConfigState(store: Store, name: ConfigRowName): Promise<ConfigState> {
  return (await loadRow(store, name, decodePart)) ?? EMPTY_CONFIG;
}
