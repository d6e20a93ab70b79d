/**
 * Moves what a node had of a partition out of the way: rows of kind data become rows of kind aside. Nobody may read or write the partition
 * meanwhile.
 */

import { pagesOf } from '../../background/store-pages.js';
import type { Store, StoreRow, StoreWrite } from '../../ports/store.js';
import type { Partition } from '../../ring/slots.js';
import { RECORD_NOTE_BYTES, recordFault } from '../../storage/cache/record.js';
import { partitionRange, STORAGE_KIND, type StorageKind } from '../../storage/disk/layout.js';
import { readRow, writeRows } from '../../storage/disk/store-calls.js';
import { joinBytes, objectLength } from '../../versioning/encoded.js';
import { ASIDE_ROWS } from './limits.js';

/** Returns how many rows were moved. After a crash the rest can be moved. Rejects with `StoreError`. */
export async function setAside(store: Store, partition: Partition): Promise<number> {
  let moved = 0;
  for await (const rows of pagesOf(store, partitionRange(STORAGE_KIND.data, partition), ASIDE_ROWS)) {
    const writes: StoreWrite[] = await Promise.all(rows.map((row) => asideOf(store, row)));
    for (const { key } of rows) writes.push({ key, value: undefined });
    if (rows.length > 0) await writeRows(store, writes, false);
    moved += rows.length;
  }
  return moved;
}

/** The partitions that have rows of this kind. Rejects with `StoreError`. */
export async function partitionsWith(store: Store, kind: StorageKind, partitionCount: number): Promise<Partition[]> {
  const found: Partition[] = [];
  for (let partition = 0; partition < partitionCount; partition++) {
    const { from, to } = partitionRange(kind, partition as Partition);
    const scan = store.scan(from, to);
    try {
      if ((await scan.next(1)).length > 0) found.push(partition as Partition);
    } finally {
      await scan.close();
    }
  }
  return found;
}

/** The row under its new kind. What was set aside earlier, and not settled before the node went away again, is joined. */
async function asideOf(store: Store, { key, value }: StoreRow): Promise<StoreWrite> {
  const asideKey = Buffer.from(key);
  asideKey[0] = STORAGE_KIND.aside;
  const earlier = await readRow(store, asideKey);
  if (earlier === undefined || recordFault(earlier) !== undefined) return { key: asideKey, value };
  if (recordFault(value) !== undefined) return { key: asideKey, value: earlier };
  const joined = joinBytes(earlier, value);
  // The note says nothing here: whoever takes the row back holds the key anew.
  return {
    key: asideKey,
    value: Buffer.concat([joined.subarray(0, objectLength(joined)), Buffer.alloc(RECORD_NOTE_BYTES)]),
  };
}
