/** What a disk holds of each row, read as a node reads it that starts on it: rows of keys, and the journal over them. */

import { elementsOf, type KeyCursor } from '../../cluster/ring/address.js';
import { STORAGE_KIND, storedAddress } from '../../cluster/storage/disk/layout.js';
import type { MemoryDisk } from '../../cluster/storage/disk/memory-store.js';
import { readJournalRow } from '../../cluster/storage/journal/journal-row.js';
import { DB, nameOfRow } from './row-name.js';

/** By the name of the row: its record. */
export type DiskView = ReadonlyMap<string, Buffer>;

/** `level`: as its system has it, or as it is synced. */
export function viewOf(disk: MemoryDisk | undefined, level: 'rows' | 'synced' = 'rows'): DiskView {
  const view = new Map<string, Buffer>();
  const journal: string[] = [];
  for (const [name, value] of disk?.[level] ?? []) {
    const kind = name.charCodeAt(0);
    if (kind === STORAGE_KIND.journal) journal.push(name);
    if (kind !== STORAGE_KIND.data) continue;
    const address = storedAddress(Buffer.from(name, 'latin1'));
    if (isShown(address)) view.set(nameOfRow(address), value);
  }
  for (const name of journal.sort()) {
    readJournalRow(disk?.[level].get(name) ?? Buffer.alloc(0), (address, record) => {
      if (!isShown(address)) return;
      if (record.length === 0) view.delete(nameOfRow(address));
      else view.set(nameOfRow(address), record);
    });
  }
  return view;
}

function isShown({ db }: KeyCursor): boolean {
  return db === DB || db === elementsOf(DB);
}
