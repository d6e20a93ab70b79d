/**
 * HOT PATH. Between bytes and binary strings. For a few bytes a loop is faster than the methods of `Buffer`, which check their arguments,
 * make a view, or call into Node.
 */
const SHORT_BYTES_MAX = 48;
/** Short texts that were read lately, by a hash of their bytes. Names of commands, options, fields and keys come again and again. */
const LATELY = 1024;
const texts: string[] = new Array<string>(LATELY).fill('');

/** As `bytes.toString('latin1', start, end)`, within the bounds of `bytes`. */
export function binaryText(bytes: Buffer, start = 0, end = bytes.length): string {
  if (end - start > SHORT_BYTES_MAX) return bytes.toString('latin1', start, end);
  const place = hashOfShort(bytes, start, end) & (LATELY - 1);
  if (!isTextOf(texts[place], bytes, start, end)) texts[place] = bytes.toString('latin1', start, end);
  return texts[place];
}

/** Only for the place in a cache, where a clash costs nothing but a miss. */
export function hashOfShort(bytes: Uint8Array, start: number, end: number): number {
  let hash = end - start;
  for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + bytes[at]) | 0;
  return hash ^ (hash >>> 10);
}

/** Whether a binary string has these bytes. */
export function isTextOf(text: string, bytes: Uint8Array, start: number, end: number): boolean {
  const { length } = text;
  if (length !== end - start) return false;
  for (let at = 0; at < length; at++) if (text.charCodeAt(at) !== bytes[start + at]) return false;
  return true;
}

/** Writes a binary string, for which there must be room. Returns where it ends. */
export function writeText(text: string, to: Buffer, at: number): number {
  const { length } = text;
  if (length > SHORT_BYTES_MAX) to.write(text, at, 'latin1');
  else for (let i = 0; i < length; i++) to[at + i] = text.charCodeAt(i);
  return at + length;
}

export function bytesOfText(text: string): Buffer {
  const bytes = Buffer.allocUnsafe(text.length);
  writeText(text, bytes, 0);
  return bytes;
}

/** Copies `from[start .. end)` to other memory, in which there must be room. Returns where it ends there. */
export function copyBytes(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): number {
  const length = end - start;
  if (length <= SHORT_BYTES_MAX) for (let i = 0; i < length; i++) to[at + i] = from[start + i];
  else to.set(length === from.length ? from : from.subarray(start, end), at);
  return at + length;
}

export function copyOf(from: Uint8Array, start: number, end: number): Buffer {
  const bytes = Buffer.allocUnsafe(end - start);
  copyBytes(from, start, end, bytes, 0);
  return bytes;
}

/** Copies that were made lately. Each keeps a pool of 8 KiB in memory. */
const COPIES = 256;
const copies: Buffer[] = new Array<Buffer>(COPIES).fill(Buffer.alloc(0));

/** As `copyOf`, for bytes that come again and again. Others may get the same copy, so nobody may change it. */
export function sharedCopyOf(from: Uint8Array, start: number, end: number): Buffer {
  const length = end - start;
  if (length > SHORT_BYTES_MAX) return copyOf(from, start, end);
  const place = hashOfShort(from, start, end) & (COPIES - 1);
  const known = copies[place];
  let same = 0;
  if (known.length === length) while (same < length && known[same] === from[start + same]) same++;
  if (same < length || known.length !== length) copies[place] = copyOf(from, start, end);
  return copies[place];
}
