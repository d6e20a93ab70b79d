/** HOT PATH: reads each byte of a request's headers, and skips the bodies. */
import type { RequestLimits } from './limits.js';
import { LINE_BYTES_MAX, UNAUTHENTICATED_ARGUMENTS_MAX, UNAUTHENTICATED_BULK_BYTES_MAX } from './limits.js';

const NEWLINE = 10;
const CARRIAGE_RETURN = 13;
const DOLLAR = 36;
const STAR = 42;
const MINUS = 45;
const DIGIT_0 = 48;

/** Special results of `next`: the chunk ended mid-request, or the request violates the protocol. */
export const INCOMPLETE = -1;
export const MALFORMED = -2;

// Parser states, named after what is expected next:
//
// ```
//   START ── '*' ─▶ COUNT ─ \r ─▶ COUNT_END ─ n ≤ 0 ─▶ empty request
//     │                               └─ n > 0 ─▶ MARK ◀─────────────────────────┐ more arguments
//     │                                            └─▶ LENGTH ─ \r ─▶ LENGTH_END ─▶ BODY ─ last one ─▶ request
//     └─ anything else ─▶ INLINE ─ \n ─▶ inline request
// ```
//
// As in Redis, the byte after a header's \r and the two bytes after a body are skipped without validation.
const START = 0;
const COUNT = 1;
const COUNT_END = 2;
const MARK = 3;
const LENGTH = 4;
const LENGTH_END = 5;
const BODY = 6;
const INLINE = 7;

// The state of a number in a header line: nothing yet, only a minus, a single 0, more digits, not a number.
const NUMBER_EMPTY = 0;
const NUMBER_MINUS = 1;
const NUMBER_ZERO = 2;
const NUMBER_DIGITS = 3;
const NUMBER_BAD = 4;
const INT64_MAX = 2 ** 63;

/** The kinds of request that `next` recognizes. */
export const MULTIBULK = 0;
export const INLINE_REQUEST = 1;
/** An empty request, which gets no answer: `*0` or a negative count. */
export const EMPTY = 2;

export interface FramedClient {
  /** Whether the client is unauthenticated, and so limited to small requests. Defaults to false. */
  needsAuth?(): boolean;
}

/**
 * Finds request boundaries without buffering. Parses headers incrementally and checks them against the limits. Results
 * do not depend on how the stream is split into chunks.
 */
export class RequestFramer {
  kind: typeof MULTIBULK | typeof INLINE_REQUEST | typeof EMPTY = MULTIBULK;
  /** The number of arguments of the last request, unless that was inline or EMPTY. */
  bulks = 0;
  /** Why `next` returned MALFORMED: Redis's error text without `ERR `, as a latin1 string. */
  error = '';

  /** Offset in the chunk (-1 if absent) and length of the last request's second argument, which is usually its key. */
  keyAt = -1;
  keyBytes = 0;

  /** Offset of the last argument's header in the chunk, or -1 if it began in an earlier chunk. */
  headerAt = -1;

  #state = START;
  #bulksLeft = 0;
  #bodyLeft = 0;
  #lineBytes = 0;
  #mark = 0;
  #number = 0;
  #negative = false;
  #numberForm = NUMBER_EMPTY;

  /** Whether no request has begun. */
  get isBetweenRequests(): boolean {
    return this.#state === START;
  }

  /**
   * Continues parsing at `from`. Returns the end offset of the next complete request, INCOMPLETE or MALFORMED. Parsing
   * cannot continue after MALFORMED.
   */
  next(chunk: Buffer, from: number, limits: RequestLimits, client: FramedClient): number {
    const end = chunk.length;
    this.headerAt = -1;
    let at = from;
    while (at < end) {
      switch (this.#state) {
        case START:
          if (chunk[at] === STAR) {
            this.#beginLine(COUNT);
            at++;
          } else {
            this.#lineBytes = 0;
            this.#state = INLINE;
          }
          break;
        case MARK: {
          const byte = chunk[at] ?? 0;
          this.#beginLine(LENGTH);
          this.headerAt = at;
          this.#mark = byte;
          if (byte === CARRIAGE_RETURN) this.#lineBytes = 0;
          else at++;
          break;
        }
        case COUNT:
        case LENGTH: {
          at = this.#readNumber(chunk, at);
          const isCount = this.#state === COUNT;
          if (this.#lineBytes > LINE_BYTES_MAX) {
            return this.#fail(isCount ? 'too big mbulk count string' : 'too big bulk count string');
          }
          if (at < end) {
            at++;
            this.#state = isCount ? COUNT_END : LENGTH_END;
          }
          break;
        }
        case COUNT_END: {
          at++;
          if (!this.#isNumber()) return this.#fail('invalid multibulk length');
          if (this.#number > limits.argumentsMax && !this.#negative) {
            return this.#fail(
              `invalid multibulk length: a request has at most ${limits.argumentsMax} arguments (proto-max-multibulk-len)`,
            );
          }
          if (this.#number > UNAUTHENTICATED_ARGUMENTS_MAX && !this.#negative && client.needsAuth?.()) {
            return this.#fail('unauthenticated multibulk length');
          }
          if (this.#negative || this.#number === 0) {
            this.#state = START;
            this.kind = EMPTY;
            return at;
          }
          this.bulks = this.#number;
          this.#bulksLeft = this.#number;
          this.keyAt = -1;
          this.#state = MARK;
          break;
        }
        case LENGTH_END:
          at++;
          if (this.#mark !== DOLLAR) return this.#fail(`expected '$', got '${String.fromCharCode(this.#mark)}'`);
          if (!this.#isNumber() || this.#negative || this.#number > limits.bulkBytesMax) {
            return this.#fail('invalid bulk length');
          }
          if (this.#number > UNAUTHENTICATED_BULK_BYTES_MAX && client.needsAuth?.()) {
            return this.#fail('unauthenticated bulk length');
          }
          this.#bodyLeft = this.#number + 2;
          this.#state = BODY;
          if (this.#bulksLeft === this.bulks - 1) {
            this.keyAt = at;
            this.keyBytes = this.#number;
          }
          break;
        case BODY: {
          const left = end - at;
          if (left < this.#bodyLeft) {
            this.#bodyLeft -= left;
            return INCOMPLETE;
          }
          at += this.#bodyLeft;
          if (--this.#bulksLeft === 0) {
            this.#state = START;
            this.kind = MULTIBULK;
            return at;
          }
          this.#state = MARK;
          break;
        }
        default: {
          const newline = chunk.indexOf(NEWLINE, at);
          this.#lineBytes += (newline < 0 ? end : newline) - at;
          if (this.#lineBytes > LINE_BYTES_MAX) return this.#fail('too big inline request');
          if (newline < 0) return INCOMPLETE;
          this.#state = START;
          this.kind = INLINE_REQUEST;
          return newline + 1;
        }
      }
    }
    return INCOMPLETE;
  }

  #beginLine(state: typeof COUNT | typeof LENGTH): void {
    this.#state = state;
    this.#lineBytes = 1;
    this.#number = 0;
    this.#negative = false;
    this.#numberForm = NUMBER_EMPTY;
  }

  /**
   * Reads a number up to its \r or the end of the chunk, and returns that offset. As strict as Redis: no `+`, no
   * leading 0.
   */
  #readNumber(chunk: Buffer, from: number): number {
    let number = this.#number;
    let form = this.#numberForm;
    let at = from;
    for (; at < chunk.length; at++) {
      const byte = chunk[at] ?? 0;
      if (byte === CARRIAGE_RETURN) break;
      const digit = byte - DIGIT_0;
      if (digit >= 0 && digit <= 9) {
        if (form === NUMBER_DIGITS) number = number * 10 + digit;
        else if (form === NUMBER_EMPTY || (form === NUMBER_MINUS && digit !== 0)) {
          form = digit === 0 ? NUMBER_ZERO : NUMBER_DIGITS;
          number = digit;
        } else form = NUMBER_BAD;
      } else if (byte === MINUS && form === NUMBER_EMPTY) {
        this.#negative = true;
        form = NUMBER_MINUS;
      } else form = NUMBER_BAD;
    }
    this.#lineBytes += at - from;
    this.#number = number;
    this.#numberForm = form;
    return at;
  }

  #isNumber(): boolean {
    return (this.#numberForm === NUMBER_DIGITS || this.#numberForm === NUMBER_ZERO) && this.#number <= INT64_MAX;
  }

  #fail(error: string): typeof MALFORMED {
    this.error = `Protocol error: ${error}`;
    return MALFORMED;
  }
}
