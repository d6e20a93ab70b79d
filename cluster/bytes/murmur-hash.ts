/** MurmurHash64A by Austin Appleby, as Redis uses it. */
const MULTIPLIER = 0xc6a4a7935bd1e995n;
const SHIFT = 47n;
const WORD_BYTES = 8;

export function murmurHash64(bytes: Buffer, seed: bigint): bigint {
  let hash = seed ^ product(BigInt(bytes.length));
  const wholeEnd = bytes.length - (bytes.length % WORD_BYTES);
  for (let at = 0; at < wholeEnd; at += WORD_BYTES) {
    hash = product(hash ^ product(mixed(product(bytes.readBigUInt64LE(at)))));
  }
  if (wholeEnd < bytes.length) {
    let last = 0n;
    for (let at = bytes.length - 1; at >= wholeEnd; at--) last = (last << 8n) | BigInt(bytes[at]);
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
