/** Fields and values of an entry, one after the other, are kept as the reply that shows them. */
const LINE_END = Buffer.from('\r\n');
const [CARRIAGE_RETURN, ZERO] = [13, 48];

/** `room`: how many bytes are left free before them. */
export function encodeFields(words: readonly Buffer[], room: number): Buffer {
  const count = `*${words.length}\r\n`;
  const lengths = words.map(({ length }) => `$${length}\r\n`);
  let size = room + count.length;
  for (const [index, word] of words.entries()) size += lengths[index].length + word.length + LINE_END.length;
  const bytes = Buffer.allocUnsafe(size);
  let at = room + bytes.write(count, room, 'latin1');
  for (const [index, word] of words.entries()) {
    at += bytes.write(lengths[index], at, 'latin1');
    at += word.copy(bytes, at);
    at += LINE_END.copy(bytes, at);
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
