/** HOT PATH. The vectors of one segment, in the memory of a WebAssembly instance. */

import type { Field, VectorField } from '../definition/definition.js';
import { distanceOfSum, LANES } from '../documents/vectors.js';
import kernelBytes from './distances.wasm.js';
import type { Meter } from './meter.js';

const PAGE_BYTES = 65_536;
const FLOAT_BYTES = Float32Array.BYTES_PER_ELEMENT;

interface Kernel {
  readonly memory: WebAssembly.Memory;
  products(address: number, bytes: number): number;
  squares(address: number, bytes: number): number;
}

let compiled: WebAssembly.Module | undefined;

/** Throws a `RangeError` if there is no address space for its memory. */
function newKernel(): Kernel {
  compiled ??= new WebAssembly.Module(kernelBytes);
  return { ...(new WebAssembly.Instance(compiled, {}).exports as unknown as Kernel) };
}

/** A vector is padded with zeros to a multiple of the kernel's width. */
export function vectorBytesOf(dimensions: number): number {
  return Math.ceil(dimensions / LANES) * LANES * FLOAT_BYTES;
}

/**
 * The memory holds the query, and then the vectors of all fields. It grows without being copied. It cannot shrink, so
 * each segment has its own, which is freed with it.
 */
export class VectorMemory {
  bytes = 0;
  #usedBytes: number;
  /** Created for the first vector. */
  #kernel: Kernel | undefined;
  #floats = new Float32Array(0);
  #query: Float32Array | undefined;

  constructor(
    private readonly meter: Meter,
    fields: readonly Field[],
  ) {
    this.#usedBytes = Math.max(
      ...fields.map((field) => (field.type === 'VECTOR' ? vectorBytesOf(field.dimensions) : 0)),
    );
  }

  /** Returns the vector's address. */
  add(vector: Float32Array): number {
    const address = this.#usedBytes;
    const end = address + vectorBytesOf(vector.length);
    if (end > this.bytes) this.#grow(end);
    this.#floats.set(vector, address / FLOAT_BYTES);
    this.#usedBytes = end;
    return address;
  }

  /** The result is valid until the next `add`. */
  vectorAt(address: number, { dimensions }: VectorField): Float32Array {
    return this.#floats.subarray(address / FLOAT_BYTES, address / FLOAT_BYTES + dimensions);
  }

  /** The query must be normalized, and must not change. */
  distance(address: number, query: Float32Array, { dimensions, metric }: VectorField): number {
    const kernel = this.#kernel;
    if (kernel === undefined) throw new Error('the segment has no vector');
    const bytes = vectorBytesOf(dimensions);
    if (this.#query !== query) {
      this.#floats.fill(0, dimensions, bytes / FLOAT_BYTES).set(query);
      this.#query = query;
    }
    return distanceOfSum(metric === 'L2' ? kernel.squares(address, bytes) : kernel.products(address, bytes), metric);
  }

  #grow(bytes: number): void {
    this.#kernel ??= newKernel();
    const { memory } = this.#kernel;
    const missing = Math.max(bytes, 1.125 * this.bytes) - memory.buffer.byteLength;
    if (missing > 0) memory.grow(Math.ceil(missing / PAGE_BYTES));
    this.#floats = new Float32Array(memory.buffer);
    this.meter.add(this.#floats.byteLength - this.bytes, 0);
    this.bytes = this.#floats.byteLength;
  }
}
