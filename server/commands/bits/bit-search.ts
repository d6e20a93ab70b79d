/**
 * Pure functions that read, count and find bits in a string. As in Redis, bit 0 is the highest bit of the first byte.
 */
import type { IndexRange } from '../strings/index-range.js';

const WORD_BYTES = Int32Array.BYTES_PER_ELEMENT;
const NO_WORDS = new Int32Array(0);
const ALL_ONES = -1;
const BITS_OF_BYTE: readonly number[] = Array.from({ length: 256 }, (_, byte) => bitsOf(byte));

function bitsOf(byte: number): number {
  let count = 0;
  for (let rest = byte; rest > 0; rest >>= 1) count += rest & 1;
  return count;
}

/** The bit at `offset`. Beyond the end all bits are 0. */
export function bitAt(value: Buffer, offset: number): 0 | 1 {
  const byte = value[Math.floor(offset / 8)] ?? 0;
  return (byte >> (7 - (offset % 8))) & 1 ? 1 : 0;
}

/** How many bits of the range are 1. The range must lie within the value. */
export function countBits(value: Buffer, range: IndexRange): number {
  const { firstByte, lastByte } = bytesOf(range);
  let count = BITS_OF_BYTE[(value[firstByte] ?? 0) & maskAt(firstByte, range)] ?? 0;
  if (lastByte === firstByte) return count;
  let at = firstByte + 1;
  const words = alignedWords(value, at, lastByte);
  for (const end = words.at; at < end; at++) count += BITS_OF_BYTE[value[at] ?? 0] ?? 0;
  const { ints } = words;
  for (let i = 0; i < ints.length; i++) count += bitsOfWord(ints[i] ?? 0);
  for (at += ints.byteLength; at < lastByte; at++) count += BITS_OF_BYTE[value[at] ?? 0] ?? 0;
  return count + (BITS_OF_BYTE[(value[lastByte] ?? 0) & maskAt(lastByte, range)] ?? 0);
}

/** Returns the offset of the first bit equal to `bit` in the range, or -1. The range must lie within the value. */
export function findBit(value: Buffer, bit: 0 | 1, range: IndexRange): number {
  const { firstByte, lastByte } = bytesOf(range);
  // To find a 0, look for a 1 in the inverted value.
  const flip = bit === 1 ? 0 : 0xff;
  const words = alignedWords(value, firstByte, lastByte + 1);
  for (let at = firstByte; at <= lastByte; at++) {
    if (at === words.at) at += bytesToSkip(words.ints, bit === 1 ? 0 : ALL_ONES);
    if (at > lastByte) break;
    if (value[at] === flip) continue;
    const byte = ((value[at] ?? 0) ^ flip) & maskAt(at, range);
    if (byte !== 0) return at * 8 + Math.clz32(byte) - 24;
  }
  return -1;
}

/** Returns the length in bytes of the leading run of words equal to `word`. */
function bytesToSkip(ints: Int32Array, word: number): number {
  let count = 0;
  while (count < ints.length && ints[count] === word) count++;
  return count * WORD_BYTES;
}

/**
 * Returns a view of the aligned 32-bit words between byte offsets `from` and `end`, and the byte offset `at` where it
 * starts.
 */
function alignedWords(value: Buffer, from: number, end: number): { readonly at: number; readonly ints: Int32Array } {
  const at = from + ((WORD_BYTES - ((value.byteOffset + from) % WORD_BYTES)) % WORD_BYTES);
  if (at + WORD_BYTES > end) return { at: from, ints: NO_WORDS };
  return { at, ints: new Int32Array(value.buffer, value.byteOffset + at, Math.floor((end - at) / WORD_BYTES)) };
}

/**
 * Population count of a 32-bit word. Sums groups of two, four and eight bits, then sums the bytes with a
 * multiplication.
 */
function bitsOfWord(word: number): number {
  const pairs = word - ((word >>> 1) & 0x55555555);
  const fours = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((fours + (fours >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

/** Returns the mask of the bits of byte `at` that lie within the range. */
function maskAt(at: number, range: IndexRange): number {
  const { firstByte, lastByte } = bytesOf(range);
  const head = at === firstByte ? 0xff >> (range.first % 8) : 0xff;
  const tail = at === lastByte ? 0xff << (7 - (range.last % 8)) : 0xff;
  return head & tail & 0xff;
}

function bytesOf({ first, last }: IndexRange): { firstByte: number; lastByte: number } {
  return { firstByte: Math.floor(first / 8), lastByte: Math.floor(last / 8) };
}
