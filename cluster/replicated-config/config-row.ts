/** Persists each category of replicated configuration in one metadata row. */
import { type Store, StoreError } from '../ports/store.js';
import type { RowFormat } from '../storage/disk/durable-row.js';
import { STORAGE_KIND, storageKey } from '../storage/disk/layout.js';
import { readRow } from '../storage/disk/store-calls.js';
import { decodePart, encodePart } from './config-message.js';
import { type ConfigState, EMPTY_CONFIG } from './config-state.js';

/** Row names are part of the disk format: never change them. */
export type ConfigRowName = 'libraries' | 'users' | 'configured users' | 'following' | 'strict keyspaces';

export function configRow(name: ConfigRowName): RowFormat<ConfigState> {
  return { key: storageKey(STORAGE_KIND.meta, 0, 0, name), encode: encodePart };
}

/** Loads the row. Rejects with `StoreError`, also if the row is damaged. */
export async function loadConfigState(store: Store, name: ConfigRowName): Promise<ConfigState> {
  const row = await readRow(store, configRow(name).key);
  const state = row === undefined ? EMPTY_CONFIG : decodePart(row);
  if (state === undefined) throw new StoreError(`the row of the ${name} is damaged`);
  return state;
}
