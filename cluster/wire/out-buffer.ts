/** HOT PATH. The output buffer of a peer link. */
import { OUT_BYTES_DEFAULT, OUT_BYTES_INITIAL, OUT_BYTES_KEPT } from './limits.js';

const EMPTY = Buffer.alloc(0);
/** Minimum unused tail of a small buffer that is worth reusing. */
const OUT_BYTES_LEFT = 64;

/** A growable buffer for frames. The contents are `bytes[0 .. length)`. */
export class OutBuffer {
  bytes = EMPTY;
  length = 0;

  /** Reserves `count` bytes, followed by `slack` bytes that may be overwritten. Returns their offset. */
  claim(count: number, slack = 0): number {
    const at = this.length;
    const end = at + count;
    if (end + slack > this.bytes.length) this.#grow(end + slack);
    this.length = end;
    return at;
  }

  /**
   * Empties the buffer. If `reusable` is false, the written bytes are still in use and only the unused tail may be
   * reused.
   */
  clear(reusable: boolean): void {
    const { bytes, length } = this;
    this.length = 0;
    if (reusable && bytes.length <= OUT_BYTES_KEPT) return;
    const canReuseTail = !reusable && bytes.length - length >= OUT_BYTES_LEFT && bytes.length <= OUT_BYTES_INITIAL;
    const newSize = Math.max(OUT_BYTES_INITIAL, Math.min(bytes.length, OUT_BYTES_DEFAULT));
    this.bytes = canReuseTail ? bytes.subarray(length) : Buffer.allocUnsafe(newSize);
  }

  #grow(size: number): void {
    const bytes = Math.max(size, this.bytes.length * 2, OUT_BYTES_INITIAL);
    const grown = bytes > OUT_BYTES_INITIAL ? Buffer.allocUnsafeSlow(bytes) : Buffer.allocUnsafe(bytes);
    this.bytes.copy(grown, 0, 0, this.length);
    this.bytes = grown;
  }
}
