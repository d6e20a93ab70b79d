/**
 * LZF, the compression of long strings in Redis's dumps. A compressed string consists of two kinds of pieces:
 *
 * ```
 *   000LLLLL                        L + 1 bytes follow as they are
 *   LLLooooo  [LLLLLLLL]  oooooooo  repeat L + 2 bytes that stand o + 1 bytes before; L of 7 goes on in the byte in brackets
 * ```
 */
const LITERALS_MAX = 32;
const SHORT_LENGTH_MAX = 6;
/** No byte of a piece gives more than that. */
const BYTES_EACH_MAX = 264;

/** Restores a string of `length` bytes. Undefined if the input is not a compressed string of that length. */
export function lzfDecompress(input: Buffer, length: number): Buffer | undefined {
  // A damaged length may be of any size.
  if (length > input.length * BYTES_EACH_MAX) return undefined;
  const output = Buffer.allocUnsafe(length);
  let filled = 0;
  let at = 0;
  while (at < input.length) {
    const control = input[at++];
    if (control < LITERALS_MAX) {
      const count = control + 1;
      if (at + count > input.length || filled + count > length) return undefined;
      input.copy(output, filled, at, at + count);
      at += count;
      filled += count;
      continue;
    }
    let count = (control >> 5) + 2;
    if (control >> 5 === SHORT_LENGTH_MAX + 1) count += input[at++] ?? Number.NaN;
    const from = filled - (((control & 0x1f) << 8) + (input[at++] ?? Number.NaN)) - 1;
    // This is also false if a byte was missing, because one of these is then not a number.
    if (!(from >= 0 && filled + count <= length)) return undefined;
    // Byte by byte, because the repeated bytes may include those that are being written.
    for (let i = 0; i < count; i++) output[filled + i] = output[from + i];
    filled += count;
  }
  return filled === length ? output : undefined;
}
