/**
 * Quarantines the possibly stale rows of a partition by moving them to a separate storage kind. The partition must not
 * be read or written meanwhile.
 */

import { pagesOf } from '../../background/store-pages.js';
import type { Store, StoreRow, StoreWrite } from '../../ports/store.js';
import type { Partition } from '../../ring/slots.js';
import { RECORD_TRAILER_BYTES, recordError } from '../../storage/cache/record.js';
import { partitionRange, STORAGE_KIND, type StorageKind } from '../../storage/disk/layout.js';
import { readRow, writeRows } from '../../storage/disk/store-calls.js';
import { joinBytes, objectLength } from '../../versioning/encoded.js';
import { QUARANTINE_BATCH_SIZE } from './limits.js';

/** Returns the number of rows moved. Safe to run again after a crash. Rejects with `StoreError`. */
export async function quarantine(store: Store, partition: Partition): Promise<number> {
  let moved = 0;
  for await (const rows of pagesOf(store, partitionRange(STORAGE_KIND.data, partition), QUARANTINE_BATCH_SIZE)) {
    const writes: StoreWrite[] = await Promise.all(rows.map((row) => quarantinedRow(store, row)));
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

/** Builds the quarantine row, merged with any version that is still quarantined from an earlier downtime. */
async function quarantinedRow(store: Store, { key, value }: StoreRow): Promise<StoreWrite> {
  const quarantineKey = Buffer.from(key);
  quarantineKey[0] = STORAGE_KIND.aside;
  const earlier = await readRow(store, quarantineKey);
  if (earlier === undefined || recordError(earlier) !== undefined) return { key: quarantineKey, value };
  if (recordError(value) !== undefined) return { key: quarantineKey, value: earlier };
  const joined = joinBytes(earlier, value);
  // The record's trailing metadata can be zeroed, because only the object is merged back later.
  return {
    key: quarantineKey,
    value: Buffer.concat([joined.subarray(0, objectLength(joined)), Buffer.alloc(RECORD_TRAILER_BYTES)]),
  };
}
