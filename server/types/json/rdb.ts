/**
 * JSON documents, which Redis stores as the module type `ReJSON-RL` (`foreign-values.ts`).
 *
 * ```
 *   7    129 | module type ID u64, of which 10 bits are the encoding | 5 | document, a string | 0
 * ```
 *
 * The document is JSON text in encoding 3, which RedisJSON from 2.0 on and valkey-json load, and CBOR in encoding 4.
 */

import { COST_MS, expectWork } from '../../../cluster/ports/long-work.js';
import { LENGTH_64, MalformedData, RdbReader, TooLong } from '../../datatypes/rdb/rdb-reader.js';
import { encodeString } from '../../datatypes/rdb/rdb-writer.js';
import { parseCbor } from './cbor.js';
import { JsonError } from './json-error.js';
import { RESTORED_FACTOR } from './limits.js';
import { parseJson, printJson } from './text.js';

export const MODULE = 7;
const TYPE_ID = 0x45e25238df912c00n;
const [TEXT_ID, CBOR_ID] = [TYPE_ID + 3n, TYPE_ID + 4n];
const ID_BYTES = 8;
const [END, STRING_PART] = [0, 5];

/** Whether the module value at `at` is a document in one of these encodings. */
export function isDocumentAt(bytes: Buffer, at: number): boolean {
  if (bytes[at] !== LENGTH_64 || bytes.length <= at + ID_BYTES) return false;
  return [TEXT_ID, CBOR_ID].includes(bytes.readBigUInt64BE(at + 1));
}

/** Returns the document as compact text. It may be longer than a string, because a merge can make it so. */
export function readDocument(outer: RdbReader): Buffer {
  const reader = new RdbReader(outer.bytes, RESTORED_FACTOR * outer.stringBytesMax);
  reader.at = outer.at;
  const id = reader.long();
  if (reader.length() !== STRING_PART) throw new MalformedData('a JSON document is not a string');
  const bytes = reader.string();
  if (reader.length() !== END) throw new MalformedData('a JSON document has several parts');
  outer.at = reader.at;
  expectWork(bytes.length * COST_MS.jsonByte);
  try {
    const text = printJson(id === CBOR_ID ? parseCbor(bytes) : parseJson(bytes));
    if (text.length > reader.stringBytesMax) throw new TooLong();
    return text;
  } catch (error) {
    throw error instanceof JsonError ? new MalformedData(`invalid JSON document: ${error.message}`) : error;
  }
}

/** Returns the type and the value, as consecutive buffers. */
export function encodeDocument(text: Buffer): Buffer[] {
  const id = Buffer.alloc(ID_BYTES);
  id.writeBigUInt64BE(TEXT_ID);
  return [Buffer.of(MODULE, LENGTH_64), id, Buffer.of(STRING_PART), ...encodeString(text), Buffer.of(END)];
}
