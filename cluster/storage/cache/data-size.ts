import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { ENTRY_OVERHEAD_BYTES } from './limits.js';

/** How many bytes a node holds in all, in memory or not: keys, records of dead ones too, and their bookkeeping. */
export class DataSize {
  /** Of the partitions that are counted, or are being counted. */
  bytes = 0;
  readonly #bytes: Float64Array;
  readonly #isCounted: Uint8Array;

  constructor(partitionCount: number) {
    this.#bytes = new Float64Array(partitionCount);
    this.#isCounted = new Uint8Array(partitionCount);
  }

  /** Starts at nothing; whoever scans the partition tells what he has `found`. */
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

  /** A key with a record of so many bytes was there at `begin`. */
  found({ partition, key }: Address, recordBytes: number): void {
    this.changed(partition, ENTRY_OVERHEAD_BYTES + key.length + recordBytes);
  }

  /** HOT PATH. The partition takes so many bytes more, or less. */
  changed(partition: Partition, bytes: number): void {
    if (this.#isCounted[partition] === 0) return;
    this.#bytes[partition] = (this.#bytes[partition] ?? 0) + bytes;
    this.bytes += bytes;
  }
}
