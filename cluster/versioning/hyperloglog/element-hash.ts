/** Hashes an element to its HyperLogLog register and rank, exactly as Redis does. */
import { murmurHash64 } from '../../bytes/murmur-hash.js';

const SEED = 0xadc83b19n;
const INDEX_BITS = 14n;
const INDEX_MASK = 2n ** INDEX_BITS - 1n;
/** Sentinel bit that bounds the run of zeros. */
const LAST_BIT = 2n ** (64n - INDEX_BITS);

interface RegisterUpdate {
  readonly register: number;
  /** Trailing zeros of the hash plus one, from 1 to 51. */
  readonly rank: number;
}

export function hashElement(element: Buffer): RegisterUpdate {
  const hash = murmurHash64(element, SEED);
  const rest = (hash >> INDEX_BITS) | LAST_BIT;
  let rank = 1;
  for (let bit = 1n; (rest & bit) === 0n; bit <<= 1n) rank++;
  return { register: Number(hash & INDEX_MASK), rank };
}
