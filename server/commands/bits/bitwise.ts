/** Pure bitwise operations on strings of any length. Shorter strings are zero-padded. */

export type BitwiseOperation = 'and' | 'or' | 'xor';

const WORD_BYTES = Int32Array.BYTES_PER_ELEMENT;
/** Unaligned strings are copied here in chunks, so that they can be processed as 32-bit words. */
const scratch = new Int32Array(4096);
const scratchBytes = Buffer.from(scratch.buffer);

/** Returns a word-aligned copy of `value` for `bitwiseInto`. */
export function alignedCopy(value: Buffer): Buffer {
  const copy = Buffer.allocUnsafeSlow(value.length);
  value.copy(copy);
  return copy;
}

/**
 * Combines `value` into `total` in place. `total` must come from `alignedCopy` or from this function. The result has
 * the length of the longer operand, and operand order does not matter. Avoids allocating per operand, since a request
 * may combine a thousand 1 MiB strings.
 */
export function bitwiseInto(operation: BitwiseOperation, total: Buffer, value: Buffer): Buffer {
  if (value.length > total.length) return bitwiseInto(operation, alignedCopy(value), total);
  const words = new Int32Array(total.buffer, total.byteOffset, Math.floor(total.length / WORD_BYTES));
  for (let at = 0; at < value.length; at += scratchBytes.length) {
    const count = value.copy(scratchBytes, 0, at, at + scratchBytes.length);
    const wordCount = Math.floor(count / WORD_BYTES);
    putWords(operation, words, at / WORD_BYTES, wordCount);
    for (let i = wordCount * WORD_BYTES; i < count; i++) {
      total[at + i] = combined(operation, total[at + i] ?? 0, scratchBytes[i] ?? 0);
    }
  }
  if (operation === 'and') total.fill(0, value.length);
  return total;
}

export function bitwiseNot(value: Buffer): Buffer {
  const result = alignedCopy(value);
  const words = new Int32Array(result.buffer, 0, Math.floor(result.length / WORD_BYTES));
  for (let at = 0; at < words.length; at++) words[at] = ~(words[at] ?? 0);
  for (let at = words.length * WORD_BYTES; at < result.length; at++) result[at] = ~(result[at] ?? 0);
  return result;
}

function combined(operation: BitwiseOperation, a: number, b: number): number {
  if (operation === 'and') return a & b;
  return operation === 'or' ? a | b : a ^ b;
}

/** Combines the first `count` words of `scratch` into `target`, beginning at `from`. */
function putWords(operation: BitwiseOperation, target: Int32Array, from: number, count: number): void {
  switch (operation) {
    case 'and':
      for (let at = 0; at < count; at++) target[from + at] = (target[from + at] ?? 0) & (scratch[at] ?? 0);
      break;
    case 'or':
      for (let at = 0; at < count; at++) target[from + at] = (target[from + at] ?? 0) | (scratch[at] ?? 0);
      break;
    case 'xor':
      for (let at = 0; at < count; at++) target[from + at] = (target[from + at] ?? 0) ^ (scratch[at] ?? 0);
  }
}
