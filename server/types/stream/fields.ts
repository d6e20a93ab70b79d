/** A stream entry's fields and values are stored as a RESP array, ready to be copied into replies. */
import { allocBytes, copyBytes } from '../../../cluster/bytes/short-bytes.js';

const [CARRIAGE_RETURN, LINE_FEED, ARRAY, BULK, ZERO] = [13, 10, 42, 36, 48];

/** Leaves `headerBytes` free at the start of the buffer for the caller. */
export function encodeFields(words: readonly Buffer[], headerBytes: number): Buffer {
  let size = headerBytes + lineBytes(words.length);
  for (const { length } of words) size += lineBytes(length) + length + 2;
  const bytes = allocBytes(size);
  let at = writeLine(bytes, headerBytes, ARRAY, words.length);
  for (const word of words)
    at = endLine(bytes, copyBytes(word, 0, word.length, bytes, writeLine(bytes, at, BULK, word.length)));
  return bytes;
}

/** Size of a RESP header line: the type byte, the digits of `count`, and CRLF. */
function lineBytes(count: number): number {
  return count < 10 ? 4 : 1 + lineBytes((count / 10) | 0);
}

function writeLine(bytes: Buffer, start: number, type: number, count: number): number {
  const end = start + lineBytes(count) - 2;
  bytes[start] = type;
  for (let at = end - 1, rest = count; at > start; at--, rest = (rest / 10) | 0) bytes[at] = ZERO + (rest % 10);
  return endLine(bytes, end);
}

function endLine(bytes: Buffer, at: number): number {
  bytes[at] = CARRIAGE_RETURN;
  bytes[at + 1] = LINE_FEED;
  return at + 2;
}

/** Whether `reply` is a RESP array of fields and values, with nothing after it. */
export function areFields(reply: Buffer): boolean {
  let at = 0;
  const skipLineEnd = (): boolean => reply[at++] === CARRIAGE_RETURN && reply[at++] === LINE_FEED;
  const readLine = (type: number): number | undefined => {
    if (reply[at++] !== type) return undefined;
    const start = at;
    let count = 0;
    while (reply[at] >= ZERO && reply[at] <= ZERO + 9) count = 10 * count + reply[at++] - ZERO;
    return at > start && skipLineEnd() ? count : undefined;
  };
  const words = readLine(ARRAY);
  if (words === undefined || words % 2 !== 0) return false;
  for (let left = words; left > 0; left--) {
    const length = readLine(BULK);
    if (length === undefined) return false;
    at += length;
    if (!skipLineEnd()) return false;
  }
  return at === reply.length;
}

/** Returns the fields and values as slices of `reply`. */
export function decodeFields(reply: Buffer): Buffer[] {
  const words: Buffer[] = [];
  for (let at = reply.indexOf(CARRIAGE_RETURN) + 2; at < reply.length;) {
    let length = 0;
    while (++at < reply.length && reply[at] !== CARRIAGE_RETURN) length = 10 * length + reply[at] - ZERO;
    words.push(reply.subarray(at + 2, at + 2 + length));
    at += length + 4;
  }
  return words;
}
