/**
 * Operations that a node sends to another, and their answers: the bodies of `QUERY_KIND.operations`. Little-endian; append-only.
 *
 * ```
 *   question  stamp 16 | id u64 | open from u64 | count u32 | count × (length u32 | request)
 *                  id: from the hybrid clock. open from: the node has the answers to all lower ids
 *                  count 0: it still waits for the answer to this id
 *   answer    counter u64 | count u32 | count × (length u32 | answer)          count 0: the other node does not know what has become of them
 *             nothing: it has run none of them, and never will
 *                  if it is too long for a frame: where it is (`../collections/long-answers.ts`)
 * ```
 */
import { FieldReader, FieldWriter, MalformedFields, readEach } from '../../wire/byte-fields.js';
import { decodeStamp, encodeStamp, STAMP_BYTES, type Stamp } from '../../wire/forward-stamp.js';

export interface SentQuestion {
  readonly stamp: Stamp;
  readonly id: number;
  readonly openFrom: number;
  /** They take effect in their order. */
  readonly requests: readonly Buffer[];
}

export interface SentAnswers {
  /** Above all counters of what they have written. */
  readonly counter: number;
  readonly answers: readonly Buffer[];
}

export function encodeSent({ stamp, id, openFrom, requests }: SentQuestion): Buffer {
  return writeAll(new FieldWriter().raw(encodeStamp(stamp)).u64(id).u64(openFrom), requests).finish();
}

/** Copies the bytes. Throws `MalformedFields`. */
export function decodeSent(body: Buffer): SentQuestion {
  const stamp = decodeStamp(body);
  if (stamp === undefined) throw new MalformedFields('operations come without a stamp');
  const reader = new FieldReader(Buffer.from(body), STAMP_BYTES);
  const [id, openFrom] = [reader.u64(), reader.u64()];
  const requests = readEach(reader, () => reader.bytes());
  reader.end();
  return { stamp, id, openFrom, requests };
}

export function encodeSentAnswers({ counter, answers }: SentAnswers): Buffer {
  return writeAll(new FieldWriter().u64(counter), answers).finish();
}

/** Throws `MalformedFields`. */
export function decodeSentAnswers(bytes: Buffer): SentAnswers {
  const reader = new FieldReader(bytes);
  const counter = reader.u64();
  const answers = readEach(reader, () => reader.bytes());
  reader.end();
  return { counter, answers };
}

function writeAll(writer: FieldWriter, all: readonly Buffer[]): FieldWriter {
  writer.u32(all.length);
  for (const bytes of all) writer.bytes(bytes);
  return writer;
}
