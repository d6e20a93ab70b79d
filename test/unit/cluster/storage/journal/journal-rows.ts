import type { Partition } from '../../../../../cluster/ring/slots.js';
import { EntryTable } from '../../../../../cluster/storage/cache/entry-table.js';
import { JournalRowWriter } from '../../../../../cluster/storage/journal/journal-row.js';
import type { MemoryDisk } from '../../../../simulation/world/memory-store.js';
import { addressAt } from '../../../address-at.js';

/** Encodes the given records as one journal row. */
export function journalRowOf(
  contents: readonly { partition: number; db: number; key: Buffer; record: Buffer }[],
): Buffer {
  const writer = new JournalRowWriter();
  const table = new EntryTable();
  writer.begin();
  for (const { partition, db, key, record } of contents) {
    const entry = table.add(addressAt(partition as Partition, db, key.toString('latin1')), 0);
    record.copy(entry.replaceRecord(record.length));
    writer.append(entry);
  }
  return Buffer.from(writer.bytes());
}

export function rowsOfKind(disk: MemoryDisk, kind: number): number {
  return [...disk.rows.keys()].filter((key) => key.charCodeAt(0) === kind).length;
}
