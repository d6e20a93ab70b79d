/**
 * Writes a long RDB string from its parts that are not zero, in the two passes of an encoder. The gaps become LZF runs
 * (`lzf.ts`) if that is shorter, so the size of a payload follows the stored data rather than the declared size.
 */

import assert from 'node:assert/strict';
import { LITERALS_MAX, MATCH_BYTES_MAX } from './lzf.js';
import type { ModuleWriter } from './module-parts.js';
import type { PayloadWriter } from './payload-writer.js';

const ZEROS = Buffer.alloc(64 * 1024);
/** A literal zero, which the matches after it repeat. */
const FIRST_ZERO = Buffer.of(0, 0);
const MATCH_CODE_BYTES = 3;
const LONGEST_MATCHES = Buffer.alloc(MATCH_CODE_BYTES * 16 * 1024, Buffer.of(0xe0, 0xff, 0));
const LONG_MATCH_BYTES_MIN = 9;

export class SparseString {
  #length = 0;
  #packedBytes = 0;
  #isPacked = false;
  /** The end of the latest part of this pass. */
  #at = 0;

  /** Parts come in ascending order, and do not overlap. */
  survey(offset: number, length: number): void {
    this.#packedBytes += packedGapBytes(this.#advance(offset, length)) + length + Math.ceil(length / LITERALS_MAX);
  }

  /** `length` is that of the whole string. */
  begin(to: ModuleWriter, length: number): void {
    const packedBytes = this.#packedBytes + packedGapBytes(this.#advance(length, 0));
    [this.#length, this.#at, this.#isPacked] = [length, 0, packedBytes < length];
    to.beginString(length, this.#isPacked ? packedBytes : undefined);
  }

  write({ payload }: ModuleWriter, offset: number, bytes: Buffer): void {
    this.#writeGap(payload, this.#advance(offset, bytes.length));
    if (this.#isPacked) payload.raw(literals(bytes));
    else payload.raw(bytes);
  }

  end({ payload }: ModuleWriter): void {
    this.#writeGap(payload, this.#advance(this.#length, 0));
  }

  /** Returns the size of the gap before the part. */
  #advance(offset: number, length: number): number {
    const gap = offset - this.#at;
    assert(gap >= 0, 'the parts of a string overlap, or exceed its length');
    this.#at = offset + length;
    return gap;
  }

  #writeGap(to: PayloadWriter, gap: number): void {
    if (gap === 0) return;
    if (!this.#isPacked) {
      repeat(to, ZEROS, gap);
      return;
    }
    to.raw(FIRST_ZERO);
    repeat(to, LONGEST_MATCHES, MATCH_CODE_BYTES * Math.floor((gap - 1) / MATCH_BYTES_MAX));
    const rest = (gap - 1) % MATCH_BYTES_MAX;
    if (rest >= LONG_MATCH_BYTES_MIN) to.raw(Buffer.of(0xe0, rest - LONG_MATCH_BYTES_MIN, 0));
    else to.raw(literals(ZEROS.subarray(0, rest)));
  }
}

function packedGapBytes(gap: number): number {
  if (gap === 0) return 0;
  const rest = (gap - 1) % MATCH_BYTES_MAX;
  const restBytes = rest >= LONG_MATCH_BYTES_MIN ? MATCH_CODE_BYTES : rest + Math.sign(rest);
  return FIRST_ZERO.length + MATCH_CODE_BYTES * Math.floor((gap - 1) / MATCH_BYTES_MAX) + restBytes;
}

function literals(bytes: Buffer): Buffer {
  const packed = Buffer.allocUnsafe(bytes.length + Math.ceil(bytes.length / LITERALS_MAX));
  for (let [from, at] = [0, 0]; from < bytes.length; from++) {
    if (from % LITERALS_MAX === 0) packed[at++] = Math.min(LITERALS_MAX, bytes.length - from) - 1;
    packed[at++] = bytes[from];
  }
  return packed;
}

function repeat(to: PayloadWriter, pattern: Buffer, bytes: number): void {
  for (let left = bytes; left > 0; left -= pattern.length) to.raw(pattern.subarray(0, left));
}
