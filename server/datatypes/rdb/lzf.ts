/**
 * Decompresses LZF, which Redis uses for long strings in dumps. The input has two kinds of chunks:
 *
 * ```
 *   000LLLLL                        L + 1 literal bytes follow
 *   LLLooooo  [LLLLLLLL]  oooooooo  copy L + 2 bytes from o + 1 bytes back; if L is 7, the bracketed byte is added to it
 * ```
 */
export const LITERALS_MAX = 32;
const SHORT_LENGTH_MAX = 6;
export const MATCH_BYTES_MAX = 264;
const DISTANCE_MAX = 8192;
/** Shorter runs are faster in a loop. */
const FILL_BYTES_MIN = 32;

class Inflater {
  /** The number of bytes in `output`. */
  filled = 0;
  #at = 0;

  constructor(
    private readonly input: Buffer,
    readonly output: Buffer,
  ) {}

  get hasEnded(): boolean {
    return this.#at === this.input.length;
  }

  /** Decodes chunks until the input ends or `wanted` bytes are filled. Returns false if the input is damaged. */
  inflate(wanted: number): boolean {
    const { input, output } = this;
    let [at, filled] = [this.#at, this.filled];
    while (at < input.length && filled < wanted) {
      const control = input[at++];
      if (control < LITERALS_MAX) {
        const end = at + control + 1;
        if (end > input.length || filled + control >= output.length) return false;
        while (at < end) output[filled++] = input[at++];
        continue;
      }
      let count = (control >> 5) + 2;
      if (control >> 5 === SHORT_LENGTH_MAX + 1) count += input[at++] ?? Number.NaN;
      const from = filled - (((control & 0x1f) << 8) + (input[at++] ?? Number.NaN)) - 1;
      // Also catches truncated input, which makes `from` or `count` NaN.
      if (!(from >= 0 && filled + count <= output.length)) return false;
      const isRun = count >= FILL_BYTES_MIN && filled - from <= 2 && output[from] === output[filled - 1];
      if (isRun) Uint8Array.prototype.fill.call(output, output[from], filled, filled + count);
      // Copy byte by byte, because source and destination may overlap.
      else for (let i = 0; i < count; i++) output[filled + i] = output[from + i];
      filled += count;
    }
    [this.#at, this.filled] = [at, filled];
    return true;
  }
}

/** Returns undefined unless the input decompresses to exactly `length` bytes. */
export function lzfDecompress(input: Buffer, length: number): Buffer | undefined {
  // Reject a corrupt length before allocating.
  if (length > input.length * MATCH_BYTES_MAX) return undefined;
  const inflater = new Inflater(input, Buffer.allocUnsafe(length));
  return inflater.inflate(length) && inflater.hasEnded && inflater.filled === length ? inflater.output : undefined;
}

/**
 * Like `lzfDecompress`, but yields blocks of `blockBytes`, each of which overwrites the one before. The last may be
 * shorter. Yields undefined and ends if the input is damaged.
 */
export function* lzfBlocks(input: Buffer, length: number, blockBytes: number): Generator<Buffer | undefined, void> {
  const inflater = new Inflater(input, Buffer.allocUnsafe(DISTANCE_MAX + blockBytes + MATCH_BYTES_MAX));
  let start = 0;
  for (let left = length; left > 0; left -= blockBytes) {
    const end = start + Math.min(left, blockBytes);
    if (!inflater.inflate(end) || inflater.filled < end) return yield undefined;
    yield inflater.output.subarray(start, end);
    start = Math.min(end, DISTANCE_MAX);
    inflater.output.copyWithin(0, end - start, inflater.filled);
    inflater.filled -= end - start;
  }
  if (!inflater.hasEnded || inflater.filled > start) yield undefined;
}
