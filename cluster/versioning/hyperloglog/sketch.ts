/**
 * A HyperLogLog (Flajolet et al., 2007) estimates the number of distinct elements with an error of 0.81 %. It is stored
 * as a string, byte-compatible with Redis:
 *
 * ```
 *   "HYLL" | form u8: 0 dense, 1 sparse | 3 bytes | count u64 | registers
 * ```
 *
 * If the highest bit of the cached count is set, the count is stale.
 */

import { hashElement } from './element-hash.js';
import { estimatedCount } from './estimate.js';
import { DENSE_BYTES, packDense, raiseDense, unpackDense } from './registers.js';
import { EMPTY_SPARSE, raisedSparse, unpackSparse } from './sparse-runs.js';

const MAGIC = Buffer.from('HYLL');
const FORM_AT = 4;
const COUNT_AT = 8;
const COUNT_END = 16;
const HEADER_BYTES = 16;
const DENSE = 0;
const SPARSE = 1;
const OUT_OF_DATE = 0x80;
/** Larger sparse sketches are converted to dense (`hll-sparse-max-bytes`). */
const SPARSE_BYTES_MAX = 3_000;

const NOT_VALID = 'WRONGTYPE Key is not a valid HyperLogLog string value.';
const CORRUPTED = 'INVALIDOBJ Corrupted HLL object detected';

/** HOT PATH. A quick test that rules out nearly all other strings. */
export function startsLikeSketch(bytes: Buffer, at: number): boolean {
  return bytes[at] === MAGIC[0] && MAGIC.equals(bytes.subarray(at, at + MAGIC.length));
}

export function isSketch(value: Buffer): boolean {
  return startsLikeSketch(value, 0) && Sketch.of(value) instanceof Sketch;
}

/**
 * Returns the union of `value` and the HyperLogLogs among `others`, or `value` itself if it is another kind of string.
 */
export function uniteSketches(value: Buffer, others: readonly Buffer[]): Buffer {
  const sketch = others.length === 0 ? undefined : Sketch.of(value);
  if (!(sketch instanceof Sketch)) return value;
  for (const other of others.map(Sketch.of)) if (other instanceof Sketch) sketch.join(other);
  return sketch.serialize();
}

export class Sketch {
  readonly #header: Buffer;
  #registers: Buffer;

  private constructor(header: Buffer, registers: Buffer) {
    this.#header = header;
    this.#registers = registers;
  }

  static empty(): Sketch {
    const header = Buffer.alloc(HEADER_BYTES);
    MAGIC.copy(header);
    header[FORM_AT] = SPARSE;
    return new Sketch(header, EMPTY_SPARSE);
  }

  /** Decodes a copy of `value`, or returns an error message. */
  static of(value: Buffer): Sketch | string {
    if (value.length < HEADER_BYTES || !MAGIC.equals(value.subarray(0, MAGIC.length))) return NOT_VALID;
    const form = value[FORM_AT];
    if (form > SPARSE || (form === DENSE && value.length !== HEADER_BYTES + DENSE_BYTES)) return NOT_VALID;
    const registers = Buffer.from(value.subarray(HEADER_BYTES));
    if (form === SPARSE && unpackSparse(registers) === undefined) return CORRUPTED;
    return new Sketch(Buffer.from(value.subarray(0, HEADER_BYTES)), registers);
  }

  get isDense(): boolean {
    return this.#header[FORM_AT] === DENSE;
  }

  /** Returns whether the registers have changed. */
  add(element: Buffer): boolean {
    const { register, rank } = hashElement(element);
    return this.#raiseOne(register, rank);
  }

  /** Merges this sketch into `registers` (one byte each), keeping the maximum. */
  mergeInto(registers: Uint8Array): void {
    for (const [register, value] of this.#unpacked().entries()) {
      if (value > registers[register]) registers[register] = value;
    }
  }

  /** Merges `registers` into this sketch. `isDense` forces the dense encoding. */
  merge(registers: Uint8Array, isDense: boolean): void {
    if (isDense) this.#makeDense();
    for (const [register, value] of registers.entries()) if (value > 0) this.#raiseOne(register, value);
  }

  join(other: Sketch): void {
    this.merge(other.#unpacked(), other.isDense);
  }

  count(): bigint {
    const isKnown = this.#header[COUNT_END - 1] < OUT_OF_DATE;
    return isKnown ? this.#header.readBigUInt64LE(COUNT_AT) : estimatedCount(this.#unpacked());
  }

  /** Marks the cached count as stale and returns the encoded sketch. */
  serialize(): Buffer {
    this.#header[COUNT_END - 1] |= OUT_OF_DATE;
    return Buffer.concat([this.#header, this.#registers]);
  }

  #unpacked(): Uint8Array {
    const registers = this.isDense ? unpackDense(this.#registers) : unpackSparse(this.#registers);
    if (registers === undefined) throw new Error('a HyperLogLog has lost some of its registers');
    return registers;
  }

  #raiseOne(register: number, value: number): boolean {
    if (!this.isDense) {
      const raised = raisedSparse(this.#registers, register, value, SPARSE_BYTES_MAX - HEADER_BYTES);
      if (raised !== undefined) {
        const isChanged = raised !== this.#registers;
        this.#registers = raised;
        return isChanged;
      }
      this.#makeDense();
    }
    return raiseDense(this.#registers, register, value);
  }

  #makeDense(): void {
    if (this.isDense) return;
    this.#registers = packDense(this.#unpacked());
    this.#header[FORM_AT] = DENSE;
  }
}
