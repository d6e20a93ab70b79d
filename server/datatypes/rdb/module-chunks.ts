/**
 * Divides a large value of a module type into a small payload, whose strings are all zero, and the commands that fill
 * them. Both functions throw `MalformedData`.
 */

import { MODULE, ModuleWriter, PART, skipParts, sparseUnits } from './module-parts.js';
import { appendFooter } from './payload.js';
import { PayloadWriter } from './payload-writer.js';
import type { EncodedKey, ModuleType, Words } from './rdb-codec.js';
import { RdbReader } from './rdb-reader.js';
import { SparseString } from './sparse-string.js';

const CHUNK_BYTES = 256 * 1024;

/** `value` starts behind the type byte. */
export function zeroedPayload(value: Buffer): Buffer {
  const to = new ModuleWriter(new PayloadWriter());
  let copied = 0;
  for (const { start, end, string } of stringsIn(value)) {
    to.payload.raw(value.subarray(copied, start));
    const zeros = new SparseString();
    zeros.begin(to, string.length);
    zeros.end(to);
    copied = end;
  }
  return appendFooter([Buffer.of(MODULE), ...to.payload.pieces, value.subarray(copied)]);
}

/** Omits the chunks that are all zero. */
export function* chunkCommands(
  { name, value }: Pick<EncodedKey, 'name' | 'value'>,
  loadChunk: NonNullable<ModuleType['loadChunk']>,
): Generator<Words, void> {
  let before = 0;
  for (const { string } of stringsIn(value)) {
    for (const command of sparseUnits(string, CHUNK_BYTES, (offset, bytes) => loadChunk(name, before + offset, bytes)))
      if (command !== undefined) yield command;
    before += string.length;
  }
}

interface StringPart {
  /** The range of the part, including its opcode. */
  readonly start: number;
  readonly end: number;
  readonly string: ReturnType<RdbReader['packedString']>;
}

function stringsIn(value: Buffer): StringPart[] {
  const reader = new RdbReader(value);
  const parts: StringPart[] = [];
  reader.length();
  let start = reader.at;
  skipParts(reader, (code, dataAt) => {
    const end = reader.at;
    if (code === PART.string) parts.push({ start, end, string: new RdbReader(value.subarray(dataAt)).packedString() });
    start = end;
  });
  return parts;
}
