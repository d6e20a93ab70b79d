/** Fields and values of an entry, one after the other, are kept as the reply that shows them. */
import { copyBytes, writeText } from '../../cluster/short-bytes.js';

const LINE_END = '\r\n';
const [CARRIAGE_RETURN, BULK, ZERO] = [13, 36, 48];

/** `room`: how many bytes are left free before them. */
export function encodeFields(words: readonly Buffer[], room: number): Buffer {
  const count = `*${words.length}\r\n`;
  let size = room + count.length;
  for (const { length } of words) size += 1 + String(length).length + length + 2 * LINE_END.length;
  const bytes = Buffer.allocUnsafe(size);
  let at = writeText(count, bytes, room);
  for (const word of words) {
    bytes[at] = BULK;
    at = writeText(LINE_END, bytes, writeText(String(word.length), bytes, at + 1));
    at = writeText(LINE_END, bytes, copyBytes(word, 0, word.length, bytes, at));
  }
  return bytes;
}

/** Slices of the reply. */
export function decodeFields(reply: Buffer): Buffer[] {
  const words: Buffer[] = [];
  for (let at = reply.indexOf(CARRIAGE_RETURN) + 2; at < reply.length; ) {
    let length = 0;
    while (++at < reply.length && reply[at] !== CARRIAGE_RETURN) length = 10 * length + reply[at] - ZERO;
    words.push(reply.subarray(at + 2, at + 2 + length));
    at += length + 4;
  }
  return words;
}
