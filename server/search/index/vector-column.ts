/** HOT PATH. The vectors of one field, as their addresses in the segment's memory. */

import type { VectorField } from '../definition/definition.js';
import type { Near } from '../evaluation/plan.js';
import { ListColumn } from './columns.js';
import type { Meter } from './meter.js';
import { type VectorMemory, vectorBytesOf } from './vector-memory.js';

export class VectorColumn {
  readonly #addresses: ListColumn<Int32Array>;

  constructor(
    meter: Meter,
    private readonly memory: VectorMemory,
    private readonly field: VectorField,
  ) {
    this.#addresses = new ListColumn(meter, new Int32Array(0));
  }

  /** Returns the bytes that the row takes. */
  put(row: number, vectors: readonly Float32Array[]): number {
    const addresses = this.#addresses;
    const start = addresses.extend(vectors.length);
    for (let at = 0; at < vectors.length; at++) addresses.values[start + at] = this.memory.add(vectors[at]);
    addresses.finish(row);
    return Int32Array.BYTES_PER_ELEMENT + vectors.length * vectorBytesOf(this.field.dimensions);
  }

  /** They are valid until the segment gets another vector. */
  vectorsAt(row: number): Float32Array[] {
    const addresses = this.#addresses;
    const vectors: Float32Array[] = [];
    for (let at = addresses.startOf(row); at < addresses.endOf(row); at++) {
      vectors.push(this.memory.vectorAt(addresses.values[at], this.field));
    }
    return vectors;
  }

  countAt(row: number): number {
    return this.#addresses.endOf(row) - this.#addresses.startOf(row);
  }

  /** Estimates the time of `distance`. */
  distanceNs(row: number): number {
    return 20 + this.countAt(row) * (40 + (this.field.dimensions >> 1));
  }

  /** The distance of the row's nearest vector. NaN if it has none within the radius. */
  distance(row: number, { vector, radius }: Near): number {
    const addresses = this.#addresses;
    const start = addresses.startOf(row);
    const end = addresses.endOf(row);
    let least = Number.POSITIVE_INFINITY;
    for (let at = start; at < end; at++) {
      least = Math.min(least, this.memory.distance(addresses.values[at], vector, this.field));
    }
    return start < end && least <= radius ? least : Number.NaN;
  }
}
