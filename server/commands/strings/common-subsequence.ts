/**
 * Longest common subsequence, computed 32 columns at a time (H. Hyyrö, "Bit-parallel LCS-length computation revisited",
 * AWOCA 2004). Bit j of row i is 0 if LCS(i, j) > LCS(i, j - 1), where i and j are prefix lengths of `a` and `b`.
 * `M[byte]` is the mask of the positions of that byte in `b`.
 *
 * ```
 *   V[0] = all ones;   u = V[i-1] & M[a[i]];   V[i] = (V[i-1] + u) | (V[i-1] - u)      a 0 in V[i]: one longer
 *   M[byte]: the columns whose byte of b that is
 * ```
 *
 * All rows take `a.length * b.length / 8` bytes. Computing only the length needs one row.
 */

const WORD_BITS = 32;

/** A contiguous match: its offset in each string and its length. */
export interface CommonRun {
  readonly aStart: number;
  readonly bStart: number;
  readonly length: number;
}

/** The length of the longest common subsequence. */
export function commonLength(a: Buffer, b: Buffer): number {
  const columns = new Columns(b);
  const row = columns.rows(1);
  for (const byte of a) columns.advance(row, 0, 0, byte);
  let length = 0;
  for (let column = 1; column <= b.length; column++) {
    if (columns.isLonger(row, 0, column)) length++;
  }
  return length;
}

/** Returns the longest common subsequence as contiguous runs, last first. Breaks ties as Redis does. */
export function commonRuns(a: Buffer, b: Buffer): CommonRun[] {
  const columns = new Columns(b);
  const rows = columns.rows(a.length + 1);
  for (const [index, byte] of a.entries()) columns.advance(rows, index, index + 1, byte);
  const runs: CommonRun[] = [];
  let length = 0;
  let [i, j] = [a.length, b.length];
  const end = (): void => {
    if (length > 0) runs.push({ aStart: i, bStart: j, length });
    length = 0;
  };
  while (i > 0 && j > 0) {
    if (a[i - 1] === b[j - 1]) {
      length++;
      i--;
      j--;
      continue;
    }
    end();
    // The bytes differ, so a length increase at column j must come from the row above.
    if (columns.isLonger(rows, i, j)) i--;
    else j--;
  }
  end();
  return runs;
}

/** The match masks of `b`, and operations on bit rows. Rows are stored consecutively in one array. */
class Columns {
  readonly #b: Buffer;
  readonly #words: number;
  readonly #matches = new Map<number, Uint32Array>();

  constructor(b: Buffer) {
    this.#b = b;
    this.#words = Math.ceil(b.length / WORD_BITS);
  }

  /** Allocates `count` rows and initialises the first. */
  rows(count: number): Uint32Array {
    return new Uint32Array(this.#words * count).fill(0xffffffff, 0, this.#words);
  }

  /** Computes row `to` from row `from`, for one more byte of `a`. Both may be the same row. */
  advance(rows: Uint32Array, from: number, to: number, byte: number): void {
    const matches = this.#matchesOf(byte);
    const words = this.#words;
    let carry = 0;
    for (let at = 0; at < words; at++) {
      const word = rows[from * words + at] ?? 0;
      const both = (word & (matches[at] ?? 0)) >>> 0;
      const sum = word + both + carry;
      carry = sum > 0xffffffff ? 1 : 0;
      rows[to * words + at] = sum | (word & ~both);
    }
  }

  /** Whether the LCS length in `row` increases at `column` (1-based). */
  isLonger(rows: Uint32Array, row: number, column: number): boolean {
    const word = rows[row * this.#words + ((column - 1) >>> 5)] ?? 0;
    return ((word >>> ((column - 1) & 31)) & 1) === 0;
  }

  #matchesOf(byte: number): Uint32Array {
    let matches = this.#matches.get(byte);
    if (matches === undefined) {
      matches = new Uint32Array(this.#words);
      const b = this.#b;
      for (let at = 0; at < b.length; at++) {
        if (b[at] === byte) matches[at >>> 5] = (matches[at >>> 5] ?? 0) | (1 << (at & 31));
      }
      this.#matches.set(byte, matches);
    }
    return matches;
  }
}
