import { readU64, writeU64 } from '../../bytes/words.js';
import type { Store } from '../../ports/store.js';
import type { Partition } from '../../ring/slots.js';
import { STORAGE_KIND, storageKey } from '../../storage/disk/layout.js';
import { readRow, writeRows } from '../../storage/disk/store-calls.js';

/**
 * Rows of kind meta, each a time for one partition (u64 ms, of counters):
 *
 * | key     | since when |
 * |---|---|
 * | settled | the partition has been served again, after this node had been away for too long |
 * | apart   | what was there before is set aside, or merged back |
 * | until   | what is set aside was not kept up to date any more |
 * | forgot  | this node has forgotten no deletion of the partition; at most some seconds behind |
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

  /** 0: none was noted. */
  of(partition: Partition): number {
    return this.#times.get(partition) ?? 0;
  }

  /** Rejects with `StoreError`; then they are as before. */
  async note(partitions: readonly Partition[], ms: number, sync: boolean): Promise<void> {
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
