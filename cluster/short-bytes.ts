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
  const length = end - start;
  if (length > SHORT_BYTES_MAX) return bytes.toString('latin1', start, end);
  let hash = length;
  for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + bytes[at]) | 0;
  const place = (hash ^ (hash >>> 10)) & (LATELY - 1);
  const known = texts[place];
  if (known.length === length) {
    let same = 0;
    while (same < length && known.charCodeAt(same) === bytes[start + same]) same++;
    if (same === length) return known;
  }
  const text = bytes.toString('latin1', start, end);
  texts[place] = text;
  return text;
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
