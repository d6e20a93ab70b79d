/** Hashes an element to its HyperLogLog register and rank, exactly as Redis does. */
const MULTIPLIER = 0xc6a4a7935bd1e995n;
const SEED = 0xadc83b19n;
const SHIFT = 47n;
const WORD_BYTES = 8;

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
  const hash = murmurHash(element);
  const rest = (hash >> INDEX_BITS) | LAST_BIT;
  let rank = 1;
  for (let bit = 1n; (rest & bit) === 0n; bit <<= 1n) rank++;
  return { register: Number(hash & INDEX_MASK), rank };
}

/** MurmurHash64A by Austin Appleby, with the same seed as Redis. */
function murmurHash(element: Buffer): bigint {
  let hash = SEED ^ product(BigInt(element.length));
  const wholeEnd = element.length - (element.length % WORD_BYTES);
  for (let at = 0; at < wholeEnd; at += WORD_BYTES) {
    hash = product(hash ^ product(mixed(product(element.readBigUInt64LE(at)))));
  }
  if (wholeEnd < element.length) {
    let last = 0n;
    for (let at = element.length - 1; at >= wholeEnd; at--) last = (last << 8n) | BigInt(element[at]);
    hash = product(hash ^ last);
  }
  return mixed(product(mixed(hash)));
}

function product(value: bigint): bigint {
  return BigInt.asUintN(64, value * MULTIPLIER);
}

function mixed(value: bigint): bigint {
  return value ^ (value >> SHIFT);
}
