import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { ENTRY_OVERHEAD_BYTES } from './limits.js';
import { DEAD, livenessOf } from './record.js';

/** Total size of a node's data, cached or not: keys, records (including tombstones) and per-entry overhead. */
export class DataSize {
  /** Covers only the partitions whose counting has begun. */
  bytes = 0;
  /** The part of `bytes` that tombstones take. */
  deadBytes = 0;
  readonly #bytes: Float64Array;
  readonly #deadBytes: Float64Array;
  readonly #isCounted: Uint8Array;

  constructor(partitionCount: number) {
    this.#bytes = new Float64Array(partitionCount);
    this.#deadBytes = new Float64Array(partitionCount);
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
    this.deadBytes -= this.#deadBytes[partition];
    this.#deadBytes[partition] = 0;
    this.#isCounted[partition] = 0;
  }

  /** Counts a record that existed at `begin`. */
  found({ partition, key }: Address, record: Buffer): void {
    const bytes = ENTRY_OVERHEAD_BYTES + key.length + record.length;
    this.changed(partition, bytes);
    if (livenessOf(record) === DEAD) this.deadChanged(partition, bytes);
  }

  /** Like `changed`, and in addition to it, for a tombstone. */
  deadChanged(partition: Partition, bytes: number): void {
    if (this.#isCounted[partition] === 0) return;
    this.#deadBytes[partition] += bytes;
    this.deadBytes += bytes;
  }

  /** HOT PATH. Adjusts the partition's size by `bytes`, which may be negative. */
  changed(partition: Partition, bytes: number): void {
    if (this.#isCounted[partition] === 0) return;
    this.#bytes[partition] = (this.#bytes[partition] ?? 0) + bytes;
    this.bytes += bytes;
  }
}
