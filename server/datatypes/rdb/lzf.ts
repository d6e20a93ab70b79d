/**
 * Decompresses LZF, which Redis uses for long strings in dumps. The input has two kinds of chunks:
 *
 * ```
 *   000LLLLL                        L + 1 literal bytes follow
 *   LLLooooo  [LLLLLLLL]  oooooooo  copy L + 2 bytes from o + 1 bytes back; if L is 7, the bracketed byte is added to it
 * ```
 */
const LITERALS_MAX = 32;
const SHORT_LENGTH_MAX = 6;
/** Upper bound on output bytes per input byte. */
const EXPANSION_MAX = 264;

/** Returns undefined unless the input decompresses to exactly `length` bytes. */
export function lzfDecompress(input: Buffer, length: number): Buffer | undefined {
  // Reject a corrupt length before allocating.
  if (length > input.length * EXPANSION_MAX) return undefined;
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
    // Also catches truncated input, which makes `from` or `count` NaN.
    if (!(from >= 0 && filled + count <= length)) return undefined;
    // Copy byte by byte, because source and destination may overlap.
    for (let i = 0; i < count; i++) output[filled + i] = output[from + i];
    filled += count;
  }
  return filled === length ? output : undefined;
}
