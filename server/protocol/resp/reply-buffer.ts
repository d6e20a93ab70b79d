/** HOT PATH: short values are written byte by byte, which in V8 is cheaper than calling Buffer's methods. */

import { writeText } from '../../../cluster/bytes/short-bytes.js';
import { doubleText } from './number-text.js';
import { LOOP_BYTES_MAX, ReplyMemory } from './reply-memory.js';

export type RespVersion = 2 | 3;

const CR = 13;
const LF = 10;
const DIGIT_0 = 48;
const ERROR = 45; // -
const SIMPLE = 43; // +
const INTEGER = 58; // :
const BULK = 36; // $
const ARRAY = 42; // *
const MAP = 37; // %
const SET = 126; // ~
const PUSH = 62; // >
const NULL = 95; // _
const DOUBLE = 44; // ,
const BOOLEAN = 35; // #
const ATTRIBUTE = 124; // |
const VERBATIM = 61; // =
const BIG_NUMBER = 40; // (

/** A type byte, a sign, up to 16 digits, and CRLF. */
const HEADER_BYTES_MAX = 20;
const ASCII_MAX = 127;
const INT32_MAX = 0x7fffffff;

/** Encodes a sequence of RESP replies. With `resp` 2, RESP3-only types are downgraded as in Redis. */
export class ReplyBuffer extends ReplyMemory {
  resp: RespVersion = 2;

  ok(): void {
    const at = this.claim(5);
    const bytes = this.bytes;
    bytes[at] = SIMPLE;
    bytes[at + 1] = 79; // O
    bytes[at + 2] = 75; // K
    bytes[at + 3] = CR;
    bytes[at + 4] = LF;
  }

  /** A simple string such as `PONG`. It must not contain CR or LF. */
  simple(text: string, encoding: 'utf8' | 'latin1' = 'utf8'): void {
    this.#line(SIMPLE, text, encoding);
  }

  /**
   * `text` starts with the error code (`ERR …`). As in Redis, trailing newlines are removed and others become spaces.
   */
  error(text: string, encoding: 'utf8' | 'latin1' = 'utf8'): void {
    let end = text.length;
    // A regular expression would take quadratic time on long runs of newlines.
    while (end > 0 && isLineEnd(text.charCodeAt(end - 1))) end--;
    this.#line(ERROR, text.slice(0, end).replace(/[\r\n]/g, ' '), encoding);
  }

  /** Appends already encoded replies. */
  raw(replies: Buffer): void {
    this.copyIn(replies, 0, replies.length);
  }

  integer(value: number | bigint): void {
    const number = Number(value);
    if (number >= 0 && number <= INT32_MAX) this.#header(INTEGER, number);
    else this.#line(INTEGER, String(value), 'latin1');
  }

  bulk(value: Uint8Array): void {
    this.reserve(HEADER_BYTES_MAX + value.length + 2);
    this.#header(BULK, value.length);
    this.copyIn(value, 0, value.length);
    this.#endLine();
  }

  /** `bytes[start .. end)` as a bulk string. */
  bulkSlice(bytes: Buffer, start: number, end: number): void {
    this.reserve(HEADER_BYTES_MAX + end - start + 2);
    this.#header(BULK, end - start);
    this.copyIn(bytes, start, end);
    this.#endLine();
  }

  /** Writes a binary (latin1) string as a bulk string. */
  bulkBinary(text: string): void {
    this.#header(BULK, text.length);
    const at = this.claim(text.length);
    writeText(text, this.bytes, at);
    this.#endLine();
  }

  /** Writes text as a UTF-8 bulk string. */
  bulkText(text: string): void {
    const count = Buffer.byteLength(text);
    this.#header(BULK, count);
    const at = this.claim(count);
    this.bytes.write(text, at, 'utf8');
    this.#endLine();
  }

  nullBulk(): void {
    this.#writeNull(BULK);
  }

  nullArray(): void {
    this.#writeNull(ARRAY);
  }

  /** Writes an array header. `count` elements must follow. */
  array(count: number): void {
    this.#header(ARRAY, count);
  }

  /** Starts a map. `pairs` key-value pairs must follow. */
  map(pairs: number): void {
    if (this.resp === 3) this.#header(MAP, pairs);
    else this.#header(ARRAY, pairs * 2);
  }

  /** Writes a set header. `count` elements must follow. */
  set(count: number): void {
    this.#header(this.resp === 3 ? SET : ARRAY, count);
  }

  /** Writes a push header (an array header in RESP2). `count` elements must follow. */
  push(count: number): void {
    this.#header(this.resp === 3 ? PUSH : ARRAY, count);
  }

  /** Attributes of the next reply: this many pairs must follow. RESP3 only. */
  attribute(pairs: number): void {
    this.#header(ATTRIBUTE, pairs);
  }

  double(value: number): void {
    this.decimal(doubleText(value));
  }

  /** Writes a double that the caller has already formatted. */
  decimal(text: string): void {
    if (this.resp === 3) this.#line(DOUBLE, text, 'latin1');
    else this.bulkBinary(text);
  }

  boolean(value: boolean): void {
    if (this.resp === 3) this.#line(BOOLEAN, value ? 't' : 'f', 'latin1');
    else this.#header(INTEGER, value ? 1 : 0);
  }

  /** Writes a verbatim string. `format` has three letters: `txt`, or `mkd` (Markdown). */
  verbatim(format: string, text: string): void {
    if (this.resp === 2) {
      this.bulkText(text);
      return;
    }
    const count = Buffer.byteLength(text) + 4;
    this.#header(VERBATIM, count);
    const at = this.claim(count);
    this.bytes.write(`${format}:${text}`, at, 'utf8');
    this.#endLine();
  }

  bigNumber(value: bigint | string): void {
    if (this.resp === 3) this.#line(BIG_NUMBER, String(value), 'latin1');
    else this.bulkText(String(value));
  }

  /** `type` matters only in RESP2: RESP3 has a single null. */
  #writeNull(type: typeof BULK | typeof ARRAY): void {
    const isResp3 = this.resp === 3;
    const at = this.claim(isResp3 ? 3 : 5);
    const bytes = this.bytes;
    let end = at;
    bytes[end++] = isResp3 ? NULL : type;
    if (!isResp3) {
      bytes[end++] = 45; // -
      bytes[end++] = DIGIT_0 + 1;
    }
    bytes[end++] = CR;
    bytes[end] = LF;
  }

  /** Writes a type byte, a non-negative integer and CRLF. */
  #header(type: number, value: number): void {
    const at = this.reserve(HEADER_BYTES_MAX);
    const bytes = this.bytes;
    bytes[at] = type;
    let end = at + 1;
    if (value < 10) {
      bytes[end++] = DIGIT_0 + value;
    } else if (value <= INT32_MAX) {
      let digits = 1;
      for (let rest = value; rest >= 10; rest = (rest / 10) | 0) digits++;
      end += digits;
      let rest = value | 0;
      for (let position = end - 1; position > at; position--) {
        const tenth = (rest / 10) | 0;
        bytes[position] = DIGIT_0 + rest - tenth * 10;
        rest = tenth;
      }
    } else {
      end += bytes.write(String(value), end, 'latin1');
    }
    bytes[end] = CR;
    bytes[end + 1] = LF;
    this.filled = end + 2;
  }

  #line(type: number, text: string, encoding: 'utf8' | 'latin1'): void {
    // A character takes at most three bytes in UTF-8 (a surrogate pair is two characters and four bytes).
    const at = this.reserve(text.length * 3 + 3);
    const bytes = this.bytes;
    bytes[at] = type;
    const end = at + 1 + this.#writeText(text, at + 1, encoding);
    bytes[end] = CR;
    bytes[end + 1] = LF;
    this.filled = end + 2;
  }

  /** Writes into reserved memory. Returns the number of bytes. */
  #writeText(text: string, at: number, encoding: 'utf8' | 'latin1'): number {
    const count = text.length;
    const bytes = this.bytes;
    let i = 0;
    if (count <= LOOP_BYTES_MAX) {
      for (; i < count; i++) {
        const char = text.charCodeAt(i);
        if (char > ASCII_MAX) break;
        bytes[at + i] = char;
      }
    }
    return i === count ? count : bytes.write(text, at, encoding);
  }

  #endLine(): void {
    const at = this.claim(2);
    this.bytes[at] = CR;
    this.bytes[at + 1] = LF;
  }
}

function isLineEnd(char: number): boolean {
  return char === CR || char === LF;
}
