/**
 * HOT PATH. A patch rebuilds an object from an earlier version, its *base*. It knows nothing of the value's type. Pure.
 *
 * ```
 *   patch:  0 u8, where an object has its format | version fingerprint of the base u32 | CRC-32 of the base u32
 *           | length of the object u32 | steps
 *   step:   length u32 | new bytes | offset u32 and length u32 of the bytes of the base that follow them
 * ```
 */
import { crc32 } from 'node:zlib';
import { FieldReader, FieldWriter, tryDecode } from '../bytes/byte-fields.js';
import { allocBytes, copyBytes, partOf } from '../bytes/short-bytes.js';
import { type ObjectBytes, objectError } from './codec.js';
import { versionFingerprint, withoutTrailer } from './encoded.js';

const PATCH = 0;
/** The shortest stretch that is worth a step. */
const MATCH_BYTES_MIN = 24;
/** After this many searches in vain, each skips twice as many bytes as the last. */
const CLOSE_SEARCHES_MAX = 4;
/** Each search may read the whole base, so their number is limited. */
const SEARCHES_MAX = 64;
/** From this length on, a native comparison is faster than a loop. */
const BLOCK_BYTES_MIN = 128;
/** How far a longer clock or header may move the bytes of a value. */
const SHIFT_BYTES_MAX = 128;

export function isPatch(bytes: Buffer): boolean {
  return bytes[0] === PATCH;
}

/** A cheap test that spares `patchOf` its searches in a string that was replaced rather than edited. */
export function isEditedInPlace(base: ObjectBytes, object: ObjectBytes, savedBytesMin: number): boolean {
  if (base.length < savedBytesMin) return false;
  return keepsBytesAt(base, object, base.length >> 2) || keepsBytesAt(base, object, base.length - (base.length >> 2));
}

function keepsBytesAt(base: Buffer, object: Buffer, at: number): boolean {
  const nearby = object.subarray(Math.max(0, at - SHIFT_BYTES_MAX), at + MATCH_BYTES_MIN + SHIFT_BYTES_MAX);
  return nearby.includes(base.subarray(at, at + MATCH_BYTES_MIN));
}

/** Neither object may have trailing bytes. Returns undefined unless the patch saves `savedBytesMin`. */
export function patchOf(base: ObjectBytes, object: ObjectBytes, savedBytesMin: number): Buffer | undefined {
  const bytesMax = object.length - savedBytesMin;
  if (bytesMax <= 0 || base.length < savedBytesMin || object.length > 2 * base.length) return undefined;
  const to = new FieldWriter().u8(PATCH).u32(versionFingerprint(base)).u32(crc32(base)).u32(object.length);
  let [done, shift, misses] = [0, 0, 0];
  for (let at = 0, left = SEARCHES_MAX; left > 0 && at + MATCH_BYTES_MIN <= object.length; left--) {
    let from = at + shift;
    let length = commonLength(base, from, object, at);
    // Bytes that were changed in place need no search, so the first mismatch only skips ahead.
    if (length < MATCH_BYTES_MIN && misses > 0) {
      from = search(base, done + shift, partOf(object, at, at + MATCH_BYTES_MIN));
      length = from < 0 ? 0 : commonLength(base, from, object, at);
    }
    if (length < MATCH_BYTES_MIN) {
      at += MATCH_BYTES_MIN * 2 ** Math.max(0, ++misses - CLOSE_SEARCHES_MAX);
      continue;
    }
    for (; at > done && from > 0 && object[at - 1] === base[from - 1]; at--, from--) length++;
    to.bytes(partOf(object, done, at))
      .u32(from)
      .u32(length);
    shift = from - at;
    done = at += length;
    misses = 0;
  }
  let tail = 0;
  while (
    tail < Math.min(base.length, object.length - done) &&
    base[base.length - 1 - tail] === object[object.length - 1 - tail]
  )
    tail++;
  if (to.length + object.length - done - tail > bytesMax) return undefined;
  return to
    .bytes(partOf(object, done, object.length - tail))
    .u32(base.length - tail)
    .u32(tail)
    .finish();
}

/** Returns a valid object in memory of its own. Undefined if `held` is not the base, or the patch is malformed. */
export function applyPatch(held: ObjectBytes, patch: Buffer): ObjectBytes | undefined {
  const base = withoutTrailer(held);
  const from = new FieldReader(patch, 1);
  return tryDecode(() => {
    if (from.u32() !== versionFingerprint(base) || from.u32() !== crc32(base)) return undefined;
    const size = from.u32();
    if (size > 2 * base.length) return undefined;
    const object = allocBytes(size);
    let at = 0;
    while (!from.isAtEnd()) {
      const [added, start, length] = [from.bytes(), from.u32(), from.u32()];
      if (start + length > base.length || at + added.length + length > size) return undefined;
      at = copyBytes(base, start, start + length, object, copyBytes(added, 0, added.length, object, at));
    }
    return at === size && objectError(object) === undefined ? object : undefined;
  });
}

/** Prefers the first match from `start` on, because most bytes keep their order. */
function search(base: Buffer, start: number, wanted: Buffer): number {
  const at = base.indexOf(wanted, start);
  return at < 0 && start > 0 ? base.lastIndexOf(wanted, start) : at;
}

function commonLength(a: Buffer, aAt: number, b: Buffer, bAt: number): number {
  const lengthMax = Math.min(a.length - aAt, b.length - bAt);
  let length = 0;
  while (length < Math.min(lengthMax, BLOCK_BYTES_MIN) && a[aAt + length] === b[bAt + length]) length++;
  if (length < BLOCK_BYTES_MIN) return length;
  for (let block = (lengthMax - length) >> 1; block >= BLOCK_BYTES_MIN; block >>= 1) {
    if (a.compare(b, bAt + length, bAt + length + block, aAt + length, aAt + length + block) === 0) length += block;
  }
  while (length < lengthMax && a[aAt + length] === b[bAt + length]) length++;
  return length;
}
