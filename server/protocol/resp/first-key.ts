const STAR = 42;
const DIGIT_0 = 48;
/** The length of `\r\n`. */
const LINE_END_BYTES = 2;
const DIGITS_MAX = 3;

/**
 * HOT PATH. Guesses the key of the request with which some input begins: its second argument. The input is not
 * validated, so use the result only for prefetching.
 */
export class FirstKey {
  start = 0;
  end = 0;

  /** Returns whether a key was found. It then lies within `bytes[start .. end)`. */
  find(bytes: Uint8Array, start: number, end: number): boolean {
    if (bytes[start] !== STAR || this.#readHeader(bytes, start, end) < 2) return false;
    const nameBytes = this.#readHeader(bytes, this.start, end);
    const keyBytes = this.#readHeader(bytes, this.start + nameBytes + LINE_END_BYTES, end);
    this.end = this.start + keyBytes;
    return keyBytes > 0 && this.end <= end;
  }

  /** Returns the number of the header at `from`, and moves `start` behind its line. */
  #readHeader(bytes: Uint8Array, from: number, end: number): number {
    const last = Math.min(end, from + 1 + DIGITS_MAX);
    let number = 0;
    let at = from + 1;
    for (; at < last && bytes[at] >= DIGIT_0; at++) number = number * 10 + bytes[at] - DIGIT_0;
    this.start = at + LINE_END_BYTES;
    return number;
  }
}
