/**
 * HOT PATH. HalfSipHash-1-3 (Aumasson and Bernstein): a 32-bit hash of a key with a secret, so that clients can't make
 * many keys with the same hash. Redis uses SipHash-1-2 for the same reason.
 */
import { createHash } from 'node:crypto';

const WORD_BYTES = 4;
const FINAL_ROUNDS = 3;
const FIRST_SIZE = 256;

export class KeyHash {
  readonly #k0: number;
  readonly #k1: number;
  #text = new Uint8Array(FIRST_SIZE);

  /** @param secret anything that clients do not know, of any length. */
  constructor(secret: string) {
    const key = createHash('sha256').update('cartwheel keys\0').update(secret).digest();
    this.#k0 = key.readInt32LE(0);
    this.#k1 = key.readInt32LE(4);
  }

  /** The hash of a binary string. `ofBytes` returns the same for its bytes. */
  of(text: string): number {
    const { length } = text;
    if (length > this.#text.length) this.#text = new Uint8Array(length * 2);
    const bytes = this.#text;
    for (let i = 0; i < length; i++) bytes[i] = text.charCodeAt(i);
    return this.ofBytes(bytes, 0, length);
  }

  /** The hash of `bytes[start .. end)`, as a signed number. */
  ofBytes(bytes: Uint8Array, start: number, end: number): number {
    let v0 = this.#k0;
    let v1 = this.#k1;
    let v2 = v0 ^ 0x6c796765;
    let v3 = v1 ^ 0x74656462;
    const bytesLeft = (end - start) % WORD_BYTES;
    const alignedEnd = end - bytesLeft;
    // The last word has the remaining bytes, and the length in its highest byte.
    let last = (end - start) << 24;
    for (let i = bytesLeft - 1; i >= 0; i--) last |= (bytes[alignedEnd + i] ?? 0) << (i * 8);
    const lastRound = alignedEnd + WORD_BYTES * (1 + FINAL_ROUNDS);
    for (let at = start; at < lastRound; at += WORD_BYTES) {
      let word = 0;
      if (at < alignedEnd) {
        word =
          (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24);
      } else if (at === alignedEnd) word = last;
      else if (at === alignedEnd + WORD_BYTES) v2 ^= 0xff;
      v3 ^= word;
      v0 = (v0 + v1) | 0;
      v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
      v0 = (v0 << 16) | (v0 >>> 16);
      v2 = (v2 + v3) | 0;
      v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
      v0 = (v0 + v3) | 0;
      v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
      v2 = (v2 + v1) | 0;
      v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
      v2 = (v2 << 16) | (v2 >>> 16);
      v0 ^= word;
    }
    return v1 ^ v3;
  }
}
