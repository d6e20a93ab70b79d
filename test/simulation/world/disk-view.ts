/** Reads a simulated disk the way a starting node would: the data rows with the journal replayed on top. */

import { elementsOf, type KeyCursor } from '../../../cluster/ring/address.js';
import { STORAGE_KIND, storedAddress } from '../../../cluster/storage/disk/layout.js';
import { readJournalRow } from '../../../cluster/storage/journal/journal-row.js';
import type { MemoryDisk } from './memory-store.js';
import { DB, nameOfRow } from './row-name.js';

/** Maps row names to records. */
export type DiskView = ReadonlyMap<string, Buffer>;

/** `level` is `rows` to include writes that are still in the OS cache, or `synced` for fsynced data only. */
export function viewOf(disk: MemoryDisk | undefined, level: 'rows' | 'synced' = 'rows'): DiskView {
  const view = new Map<string, Buffer>();
  const journal: string[] = [];
  for (const [name, value] of disk?.[level] ?? []) {
    const kind = name.charCodeAt(0);
    if (kind === STORAGE_KIND.journal) journal.push(name);
    if (kind !== STORAGE_KIND.data && kind !== STORAGE_KIND.tombstone) continue;
    const address = storedAddress(Buffer.from(name, 'latin1'));
    // A data row hides the tombstone of its key.
    if (isInTestDb(address) && (kind === STORAGE_KIND.data || !view.has(nameOfRow(address))))
      view.set(nameOfRow(address), value);
  }
  for (const name of journal.sort()) {
    readJournalRow(disk?.[level].get(name) ?? Buffer.alloc(0), (address, record) => {
      if (!isInTestDb(address)) return;
      if (record.length === 0) view.delete(nameOfRow(address));
      else view.set(nameOfRow(address), record);
    });
  }
  return view;
}

function isInTestDb({ db }: KeyCursor): boolean {
  return db === DB || db === elementsOf(DB);
}
