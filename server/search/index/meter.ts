/** Allocates typed arrays, and counts their memory. */

export type Values = Uint8Array | Int32Array | Float64Array;

/** What a typed array and its buffer take on V8's heap. */
const ARRAY_HEAP_BYTES = 200;
const LENGTH_MIN = 16;
/** Larger arrays grow by a quarter, which wastes less. */
const DOUBLED_BYTES_MAX = 1024 * 1024;

export class Meter {
  /** Includes `heapBytes`. */
  bytes = 0;
  heapBytes = 0;

  /** The parent counts the same memory, until `detach`. */
  constructor(private parent?: Meter) {}

  add(bytes: number, heapBytes: number): void {
    this.bytes += bytes + heapBytes;
    this.heapBytes += heapBytes;
    this.parent?.add(bytes, heapBytes);
  }

  detach(): void {
    this.parent?.add(this.heapBytes - this.bytes, -this.heapBytes);
    this.parent = undefined;
  }

  /** Counts a new array, and returns it. */
  count<T extends Values>(array: T): T {
    this.add(array.byteLength, ARRAY_HEAP_BYTES);
    return array;
  }

  release(array: Values): void {
    this.add(-array.byteLength, -ARRAY_HEAP_BYTES);
  }

  /** Returns a copy with at least `length` items, which replaces the array. Throws a `RangeError` without memory. */
  grown<T extends Values>(array: T, length: number): T {
    const factor = array.byteLength < DOUBLED_BYTES_MAX ? 2 : 1.25;
    const wanted = Math.max(length, LENGTH_MIN, Math.floor(array.length * factor));
    const larger = array instanceof Buffer ? Buffer.alloc(wanted) : Reflect.construct(array.constructor, [wanted]);
    larger.set(array);
    this.add(larger.byteLength - array.byteLength, 0);
    return larger;
  }
}
