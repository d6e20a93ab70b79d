/** HOT PATH. The 32-bit MurmurHash2 (Appleby, 2008), with which RedisBloom chooses the cells of an item. */

const MULTIPLIER = 0x5bd1e995;

/** Returns an unsigned integer. */
export function murmur2(bytes: Buffer, seed: number): number {
  const { length } = bytes;
  const tailAt = length - (length % 4);
  let hash = seed ^ length;
  for (let at = 0; at < tailAt; at += 4) {
    const word = Math.imul(bytes.readInt32LE(at), MULTIPLIER);
    hash = Math.imul(hash, MULTIPLIER) ^ Math.imul(word ^ (word >>> 24), MULTIPLIER);
  }
  if (tailAt < length) hash = Math.imul(hash ^ bytes.readUIntLE(tailAt, length - tailAt), MULTIPLIER);
  hash = Math.imul(hash ^ (hash >>> 13), MULTIPLIER);
  return (hash ^ (hash >>> 15)) >>> 0;
}
