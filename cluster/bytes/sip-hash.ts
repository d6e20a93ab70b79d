import { readWord } from './words.js';

/**
 * HOT PATH. SipHash-2-4 (Aumasson and Bernstein, 2012), a keyed hash that is fast for short inputs. Returns the low 39
 * of its 64 bits, because no more fit in a scan cursor (../services/scan/scan-position.ts).
 */
const WORD_BYTES = 8;
const TWO_TO_32 = 2 ** 32;
const HIGH_MASK = 0x7f;
const COMPRESSION_ROUNDS = 2;
const FINAL_ROUNDS = 4;

/** The low 39 bits of the hash of a binary string, with a key of 16 bytes. */
export function sipHash39(key: Buffer, text: string): number {
  // The state v0 to v3, split into low and high words. Local variables keep it in registers.
  let low0 = readWord(key, 0) ^ 0x70736575;
  let high0 = readWord(key, 4) ^ 0x736f6d65;
  let low1 = readWord(key, 8) ^ 0x6e646f6d;
  let high1 = readWord(key, 12) ^ 0x646f7261;
  let low2 = readWord(key, 0) ^ 0x6e657261;
  let high2 = readWord(key, 4) ^ 0x6c796765;
  let low3 = readWord(key, 8) ^ 0x79746573;
  let high3 = readWord(key, 12) ^ 0x74656462;
  const { length } = text;
  const lastAt = length - (length % WORD_BYTES);
  // One extra iteration performs the finalization, which works like a zero word with more rounds.
  for (let at = 0; at <= lastAt + WORD_BYTES; at += WORD_BYTES) {
    const low = word(text, at);
    // The last word has the remaining bytes, and the length in its highest byte.
    const high = word(text, at + 4) | (at === lastAt ? length << 24 : 0);
    low3 ^= low;
    high3 ^= high;
    if (at > lastAt) low2 ^= 0xff;
    for (let rounds = at > lastAt ? FINAL_ROUNDS : COMPRESSION_ROUNDS; rounds > 0; rounds--) {
      high0 = (high0 + high1 + carry(low0, low1)) | 0;
      low0 = (low0 + low1) | 0;
      high2 = (high2 + high3 + carry(low2, low3)) | 0;
      low2 = (low2 + low3) | 0;
      let old = low1;
      low1 = rotated(low1, high1, 13) ^ low0;
      high1 = rotated(high1, old, 13) ^ high0;
      old = low3;
      low3 = rotated(low3, high3, 16) ^ low2;
      high3 = rotated(high3, old, 16) ^ high2;
      // v0 is rotated by 32 bits, and v3 added.
      old = low0;
      low0 = (high0 + low3) | 0;
      high0 = (old + high3 + carry(high0, low3)) | 0;
      // v1 is added to v2, which is then rotated by 32 bits.
      old = (low2 + low1) | 0;
      low2 = (high2 + high1 + carry(low2, low1)) | 0;
      high2 = old;
      old = low1;
      low1 = rotated(low1, high1, 17) ^ high2;
      high1 = rotated(high1, old, 17) ^ low2;
      old = low3;
      low3 = rotated(low3, high3, 21) ^ low0;
      high3 = rotated(high3, old, 21) ^ high0;
    }
    low0 ^= low;
    high0 ^= high;
  }
  return ((high0 ^ high1 ^ high2 ^ high3) & HIGH_MASK) * TWO_TO_32 + ((low0 ^ low1 ^ low2 ^ low3) >>> 0);
}

/** Reads four bytes at `at`, zero-padded past the end of the text. */
function word(text: string, at: number): number {
  let value = 0;
  for (let i = Math.min(text.length, at + 4) - 1; i >= at; i--) value = (value << 8) | text.charCodeAt(i);
  return value;
}

/** The carry bit from adding two low words. */
function carry(a: number, b: number): number {
  return ((a & b) | ((a | b) & ~((a + b) | 0))) >>> 31;
}

/** One 32-bit half of a 64-bit left rotation. `other` is the opposite half. */
function rotated(own: number, other: number, bits: number): number {
  return (own << bits) | (other >>> (32 - bits));
}
