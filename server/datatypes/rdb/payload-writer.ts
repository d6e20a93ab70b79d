/** Writes RDB lengths and strings like `rdb-writer.ts`, without allocating a buffer for each. Performance-sensitive. */
import { LENGTH_6_MAX } from './rdb-reader.js';
import { encodeLength, encodeString, INTEGER_CHARS_MAX } from './rdb-writer.js';

/** Buffers start small, since most payloads are small, and then double in size. */
const PIECE_BYTES_MIN = 256;
const PIECE_BYTES_MAX = 256 * 1024;
const [MINUS, ZERO, NINE] = [45, 48, 57];

export class PayloadWriter {
  readonly #full: Buffer[] = [];
  #fullBytes = 0;
  #piece = Buffer.allocUnsafe(PIECE_BYTES_MIN);
  #at = 0;

  get size(): number {
    return this.#fullBytes + this.#at;
  }

  /** The output so far, as consecutive buffers. */
  get pieces(): readonly Buffer[] {
    return [...this.#full, this.#piece.subarray(0, this.#at)];
  }

  raw(bytes: Buffer): void {
    this.#reserve(bytes.length);
    if (bytes.length > LENGTH_6_MAX) this.#piece.set(bytes, this.#at);
    else for (let i = 0; i < bytes.length; i++) this.#piece[this.#at + i] = bytes[i];
    this.#at += bytes.length;
  }

  length(length: number): void {
    if (length > LENGTH_6_MAX) {
      this.raw(encodeLength(length));
      return;
    }
    this.#reserve(1);
    this.#piece[this.#at++] = length;
  }

  string(value: Buffer): void {
    if (mayBeInteger(value.length, value[0])) {
      for (const part of encodeString(value)) this.raw(part);
      return;
    }
    this.length(value.length);
    this.raw(value);
  }

  /** Like `string`, for a latin1 string. */
  text(value: string): void {
    const { length } = value;
    if (length > LENGTH_6_MAX || mayBeInteger(length, value.charCodeAt(0))) {
      this.string(Buffer.from(value, 'latin1'));
      return;
    }
    this.length(length);
    this.#reserve(length);
    for (let i = 0; i < length; i++) this.#piece[this.#at++] = value.charCodeAt(i);
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#piece.length) return;
    this.#full.push(this.#piece.subarray(0, this.#at));
    this.#fullBytes += this.#at;
    this.#piece = Buffer.allocUnsafe(Math.max(bytes, Math.min(PIECE_BYTES_MAX, 2 * this.#piece.length)));
    this.#at = 0;
  }
}

function mayBeInteger(length: number, first: number): boolean {
  return length <= INTEGER_CHARS_MAX && (first === MINUS || (first >= ZERO && first <= NINE));
}
