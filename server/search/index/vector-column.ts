/** HOT PATH. The vectors of one field in one segment, in the memory of a WebAssembly instance. */

import type { VectorField } from '../definition/definition.js';
import { distanceOfSum, LANES } from '../documents/vectors.js';
import { Rows } from './columns.js';
import kernelBytes from './distances.wasm.js';
import type { Meter } from './meter.js';

const PAGE_BYTES = 65_536;
const FLOAT_BYTES = Float32Array.BYTES_PER_ELEMENT;

type Sum = (address: number, bytes: number) => number;

interface Kernel {
  readonly memory: WebAssembly.Memory;
  readonly products: Sum;
  readonly squares: Sum;
}

let compiled: WebAssembly.Module | undefined;

/** Throws a `RangeError` if there is no address space for its memory. */
function newKernel(): Kernel {
  compiled ??= new WebAssembly.Module(kernelBytes);
  return new WebAssembly.Instance(compiled, {}).exports as unknown as Kernel;
}

/**
 * The memory holds the query, and then the vectors, each padded with zeros. It grows without being copied. It cannot
 * shrink, so each segment has its own, which is freed with it.
 */
export class VectorColumn extends Rows {
  bytes = 0;
  /** The floats from one vector to the next. */
  readonly #stride: number;
  #memory: WebAssembly.Memory | undefined;
  #sum: Sum = () => 0;
  #floats = new Float32Array(0);
  #query: Float32Array | undefined;

  constructor(
    meter: Meter,
    private readonly field: VectorField,
  ) {
    super(meter);
    this.#stride = Math.ceil(field.dimensions / LANES) * LANES;
  }

  /** The bytes that a vector takes. */
  get vectorBytes(): number {
    return this.#stride * FLOAT_BYTES;
  }

  push(vector: Float32Array): void {
    const end = (this.length + 2) * this.#stride;
    if (end > this.#floats.length) this.#grow(end * FLOAT_BYTES);
    this.#floats.set(vector, end - this.#stride);
    this.length++;
  }

  /** Copies of the row's vectors. */
  vectorsAt(row: number): Float32Array[] {
    const vectors: Float32Array[] = [];
    for (let at = this.startOf(row) + 1; at <= this.endOf(row); at++) {
      vectors.push(this.#floats.slice(at * this.#stride, at * this.#stride + this.field.dimensions));
    }
    return vectors;
  }

  countAt(row: number): number {
    return this.endOf(row) - this.startOf(row);
  }

  /** Estimates the time of `distance`. */
  distanceNs(row: number): number {
    return 20 + this.countAt(row) * (20 + this.#stride);
  }

  /** The distance of the row's nearest vector from the normalized query. NaN if it has none within the radius. */
  distance(row: number, query: Float32Array, radius: number): number {
    const start = this.startOf(row);
    const end = this.endOf(row);
    if (start === end) return Number.NaN;
    if (this.#query !== query) {
      this.#floats.set(query);
      this.#query = query;
    }
    const { vectorBytes } = this;
    let least = Number.POSITIVE_INFINITY;
    for (let at = start + 1; at <= end; at++) {
      least = Math.min(least, distanceOfSum(this.#sum(at * vectorBytes, vectorBytes), this.field.metric));
    }
    return least <= radius ? least : Number.NaN;
  }

  #grow(bytes: number): void {
    if (this.#memory === undefined) {
      const kernel = newKernel();
      this.#memory = kernel.memory;
      this.#sum = this.field.metric === 'L2' ? kernel.squares : kernel.products;
    }
    const missing = Math.max(bytes, 1.125 * this.bytes) - this.#memory.buffer.byteLength;
    if (missing > 0) this.#memory.grow(Math.ceil(missing / PAGE_BYTES));
    this.#floats = new Float32Array(this.#memory.buffer);
    this.meter.add(this.#floats.byteLength - this.bytes, 0);
    this.bytes = this.#floats.byteLength;
  }
}
