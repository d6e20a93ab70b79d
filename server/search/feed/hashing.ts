/** HOT PATH. The hashes that replicas compare. They are part of the peer protocol. All results are signed. */

const FNV_OFFSET = 0x811c9dc5 | 0;
const FNV_PRIME = 0x01000193;
const WORD = 2 ** 32;

/** FNV-1a of a binary string. */
export function hashOfKey(key: string): number {
  let hash = FNV_OFFSET;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), FNV_PRIME);
  return mixed(0, hash);
}

/** Adds a word to a hash, with the finalizer of MurmurHash3. */
export function mixed(hash: number, word: number): number {
  let next = (Math.imul(hash, 0x9e3779b1) + word) | 0;
  next = Math.imul(next ^ (next >>> 16), 0x85ebca6b);
  next = Math.imul(next ^ (next >>> 13), 0xc2b2ae35);
  return next ^ (next >>> 16);
}

/** Like `mixed`, for any safe integer. */
export function mixedWide(hash: number, integer: number): number {
  return mixed(mixed(hash, integer | 0), (integer / WORD) | 0);
}

export function mixedBytes(hash: number, bytes: Buffer): number {
  let next = mixed(hash, bytes.length);
  let at = 0;
  for (; at + 4 <= bytes.length; at += 4) next = mixed(next, bytes.readInt32LE(at));
  for (; at < bytes.length; at++) next = mixed(next, bytes[at]);
  return next;
}
