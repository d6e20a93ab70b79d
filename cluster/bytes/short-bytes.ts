/**
 * HOT PATH. Allocates, copies, compares and converts short byte strings. The methods of `Buffer` check their arguments,
 * create views and call into C++, which costs more than a loop over a few bytes.
 */

const LOOP_BYTES_MAX = 64;
const COPY_LOOP_MAX = 32;
/** Copying a whole buffer needs no view. */
const WHOLE_COPY_LOOP_MAX = 7;
/** The same size as Node's Buffer pool. Any live slice keeps this much memory allocated. */
const POOL_BYTES = 8 * 1024;
let pool = new ArrayBuffer(0);
let poolUsed = POOL_BYTES;

type BufferClass = new (memory: ArrayBufferLike, offset: number, length: number) => Buffer<ArrayBuffer>;
/** The class that `subarray` uses. `Buffer.from` calls into C++ to check the type of its argument. */
export const BufferView: BufferClass = Reflect.get(Buffer, Symbol.species);

/** V8 looks these up on every call if they are called as methods of a buffer. */
export const { set: setBytes, copyWithin } = Uint8Array.prototype;

/** Like `Buffer.from(memory, offset, length)`. */
export function viewOf(memory: ArrayBufferLike, offset: number, length: number): Buffer<ArrayBuffer> {
  return new BufferView(memory, offset, length);
}

/** Like `Buffer.allocUnsafe`, but without alignment. */
export function allocBytes(length: number): Buffer {
  if (poolUsed + length >= POOL_BYTES) {
    if (length >= POOL_BYTES / 2) return Buffer.allocUnsafeSlow(length);
    pool = Buffer.allocUnsafeSlow(POOL_BYTES).buffer;
    poolUsed = 0;
  }
  poolUsed += length;
  return viewOf(pool, poolUsed - length, length);
}

/** Copies `from[start .. end)` to `to`, which must be long enough. Returns the offset after the copy. */
export function copyBytes(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): number {
  const length = end - start;
  if (length > WHOLE_COPY_LOOP_MAX && length === from.length) setBytes.call(to, from, at);
  else if (length > COPY_LOOP_MAX) setBytes.call(to, partOf(from, start, end), at);
  else for (let i = 0; i < length; i++) to[at + i] = from[start + i];
  return at + length;
}

export function copyOf(from: Uint8Array, start = 0, end = from.length): Buffer {
  const bytes = allocBytes(end - start);
  copyBytes(from, start, end, bytes, 0);
  return bytes;
}

/** Like `from.subarray(start, end)`. The range must lie within `from`. */
export function partOf(from: Uint8Array, start: number, end: number): Buffer {
  return viewOf(from.buffer, from.byteOffset + start, end - start);
}

/** Whether `bytes` equals `from[start .. end)`. */
export function hasSameBytes(bytes: Buffer, from: Uint8Array, start = 0, end = from.length): boolean {
  if (bytes.length !== end - start) return false;
  if (bytes.length > LOOP_BYTES_MAX) return bytes.compare(from, start, end) === 0;
  for (let at = bytes.length - 1; at >= 0; at--) if (bytes[at] !== from[start + at]) return false;
  return true;
}

/** One character per byte. */
export function textOf(bytes: Buffer, start = 0, end = bytes.length): string {
  return bytes.toString('latin1', start, end);
}

/** Caches of recent strings and copies, indexed by `hashOfShort`. Each cached copy keeps its pool allocated. */
const RECENT = 1024;
const texts: string[] = Array.from({ length: RECENT }, () => '');
const copies: Buffer[] = Array.from({ length: RECENT }, () => Buffer.alloc(0));

/** A cached `textOf` for recurring bytes, such as options and field names. Maps then hash the string only once. */
export function binaryText(bytes: Buffer, start = 0, end = bytes.length): string {
  if (end - start > LOOP_BYTES_MAX) return textOf(bytes, start, end);
  const index = hashOfShort(bytes, start, end) & (RECENT - 1);
  if (!isTextOf(texts[index], bytes, start, end)) texts[index] = textOf(bytes, start, end);
  return texts[index];
}

/** A cached `copyOf` for recurring bytes. The result is shared and must not be modified. */
export function sharedCopyOf(from: Uint8Array, start: number, end: number): Buffer {
  if (end - start > LOOP_BYTES_MAX) return copyOf(from, start, end);
  const index = hashOfShort(from, start, end) & (RECENT - 1);
  if (!hasSameBytes(copies[index], from, start, end)) copies[index] = copyOf(from, start, end);
  return copies[index];
}

/** A cheap hash of the length and four sampled bytes. Use it only for caches, where a collision just causes a miss. */
export function hashOfShort(bytes: Uint8Array, start: number, end: number): number {
  const length = end - start;
  if (length === 0) return 0;
  const inner = (bytes[start + (length >> 2)] << 8) | (bytes[end - 1 - (length >> 2)] << 16);
  return Math.imul((bytes[start] | inner | (bytes[end - 1] << 24)) ^ (length << 5), 0x9e3779b1) >>> 22;
}

/** Whether the binary string `text` equals `bytes[start .. end)`. */
export function isTextOf(text: string, bytes: Uint8Array, start: number, end: number): boolean {
  if (text.length !== end - start) return false;
  for (let at = text.length - 1; at >= 0; at--) if (text.charCodeAt(at) !== bytes[start + at]) return false;
  return true;
}

/** Writes a binary string to `to`, which must be long enough. Returns the offset after it. */
export function writeText(text: string, to: Buffer, at: number): number {
  const { length } = text;
  if (length > COPY_LOOP_MAX) to.write(text, at, 'latin1');
  else for (let i = 0; i < length; i++) to[at + i] = text.charCodeAt(i);
  return at + length;
}

export function bytesOfText(text: string): Buffer {
  const bytes = allocBytes(text.length);
  writeText(text, bytes, 0);
  return bytes;
}

/** For short keys a loop is faster than a native call. */
const KEY_LOOP_MAX = 24;

export function writeKey(bytes: Buffer, at: number, key: string): void {
  const { length } = key;
  if (length > KEY_LOOP_MAX) bytes.write(key, at, 'latin1');
  else for (let i = 0; i < length; i++) bytes[at + i] = key.charCodeAt(i);
}
