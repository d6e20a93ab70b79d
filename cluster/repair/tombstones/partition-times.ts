import { readU64, writeU64 } from '../../bytes/words.js';
import type { Store } from '../../ports/store.js';
import type { Partition } from '../../ring/slots.js';
import { STORAGE_KIND, storageKey } from '../../storage/disk/layout.js';
import { readRow, writeRows } from '../../storage/disk/store-calls.js';

/**
 * Metadata rows that store one timestamp per partition (u64, hybrid clock ms):
 * - `settled`: when the partition was validated after a long downtime.
 * - `apart`: when its old rows were quarantined or accepted as valid.
 * - `until`: the time up to which its quarantined rows were current.
 * - `forgot`: when this node last reaped tombstones in it; may lag by a few seconds.
 */
export type PartitionTime = 'settled' | 'apart' | 'until' | 'forgot';

export class PartitionTimes {
  readonly #times = new Map<Partition, number>();

  constructor(
    private readonly store: Store,
    private readonly name: PartitionTime,
  ) {}

  /** Rejects with `StoreError`. */
  async load(partitionCount: number): Promise<void> {
    const partitions = Array.from({ length: partitionCount }, (_, partition) => partition as Partition);
    const rows = await Promise.all(partitions.map((partition) => readRow(this.store, this.#keyOf(partition))));
    for (const partition of partitions) {
      const row = rows[partition];
      if (row !== undefined) this.#times.set(partition, readU64(row, 0));
    }
  }

  /** Returns 0 if no time was recorded. */
  of(partition: Partition): number {
    return this.#times.get(partition) ?? 0;
  }

  /** Rejects with `StoreError`, leaving the times unchanged. */
  async record(partitions: readonly Partition[], ms: number, sync: boolean): Promise<void> {
    const value = Buffer.alloc(8);
    writeU64(value, 0, ms);
    const rows = partitions.map((partition) => ({ key: this.#keyOf(partition), value }));
    await writeRows(this.store, rows, sync);
    for (const partition of partitions) this.#times.set(partition, ms);
  }

  #keyOf(partition: Partition): Buffer {
    return storageKey(STORAGE_KIND.meta, partition, 0, this.name);
  }
}
