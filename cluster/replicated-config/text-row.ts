/** Stores texts with names in a row of kind meta. */
import { type Store, StoreError } from '../ports/store.js';
import type { RowFormat } from '../storage/disk/kept-row.js';
import { STORAGE_KIND, storageKey } from '../storage/disk/layout.js';
import { readRow } from '../storage/disk/store-calls.js';
import { decodePart, encodePart } from './text-message.js';
import { NO_TEXTS, type TextState } from './text-state.js';

/** The names of these rows. Append-only. */
export type TextRowName = 'libraries' | 'users' | 'configured users' | 'following' | 'strict keyspaces';

/** For `KeptRow`. */
export function textRow(name: TextRowName): RowFormat<TextState> {
  return { key: storageKey(STORAGE_KIND.meta, 0, 0, name), encode: encodePart };
}

/** Loads the row. Rejects with `StoreError`, also if the row is damaged. */
export async function loadTexts(store: Store, name: TextRowName): Promise<TextState> {
  const row = await readRow(store, textRow(name).key);
  const kept = row === undefined ? NO_TEXTS : decodePart(row);
  if (kept === undefined) throw new StoreError(`the row of the ${name} is damaged`);
  return kept;
}
