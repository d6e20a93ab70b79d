import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { ENTRY_OVERHEAD_BYTES } from './limits.js';

/** Total size of a node's data, cached or not: keys, records (including tombstones) and per-entry overhead. */
export class DataSize {
  /** Covers only the partitions whose counting has begun. */
  bytes = 0;
  readonly #bytes: Float64Array;
  readonly #isCounted: Uint8Array;

  constructor(partitionCount: number) {
    this.#bytes = new Float64Array(partitionCount);
    this.#isCounted = new Uint8Array(partitionCount);
  }

  /** Resets the partition to zero. The partition scan then reports each record through `found`. */
  begin(partition: Partition): void {
    this.suspend(partition);
    this.#isCounted[partition] = 1;
  }

  /** Changes are not counted until the next `begin`. */
  suspend(partition: Partition): void {
    this.bytes -= this.#bytes[partition] ?? 0;
    this.#bytes[partition] = 0;
    this.#isCounted[partition] = 0;
  }

  /** Counts a record that existed at `begin`. */
  found({ partition, key }: Address, recordBytes: number): void {
    this.changed(partition, ENTRY_OVERHEAD_BYTES + key.length + recordBytes);
  }

  /** HOT PATH. Adjusts the partition's size by `bytes`, which may be negative. */
  changed(partition: Partition, bytes: number): void {
    if (this.#isCounted[partition] === 0) return;
    this.#bytes[partition] = (this.#bytes[partition] ?? 0) + bytes;
    this.bytes += bytes;
  }
}
