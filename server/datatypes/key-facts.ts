/**
 * HOT PATH. Key facts are flags that describe a command's effect on its key. On request, the executing node appends
 * them to the reply:
 *
 * ```
 *   request:  … | 1
 *   response: reply | facts u8    HAS_FACTS distinguishes this byte from the newline that ends a reply
 *
 *   request:  … | 2               also asks which hash fields were written
 *   response: reply | (length u32 | field) … | length of the reply u32 | 0 | facts u8
 * ```
 */
import { FieldReader, FieldWriter } from '../../cluster/bytes/byte-fields.js';

/** Whether the key was missing before the command, is missing after it, or was changed. */
export const WAS_MISSING = 1;
export const IS_MISSING = 2;
export const CHANGED = 4;
/** The stream was trimmed. */
export const TRIMMED = 8;
/** A consumer was added to one of the stream's groups. */
export const NEW_CONSUMER = 16;
/** Flag: elements were removed from the collection. */
export const REMOVED = 32;
/** The change triggers no keyspace notification. */
export const QUIET = 64;
/** Set in every facts byte. Only successful commands have one. */
export const HAS_FACTS = 128;

/** What a request asks for besides the reply. */
export const REQUESTED = { nothing: 0, facts: 1, fields: 2 } as const;
const FIELDS_TRAILER_BYTES = 5;

export function requestingFacts(request: Buffer, requested: number = REQUESTED.facts): Buffer {
  return Buffer.concat([request, Buffer.of(requested)]);
}

/** Returns the bytes between a reply of `replyBytes` and the facts byte. */
export function encodeFields(fields: readonly string[], replyBytes: number): Buffer {
  const writer = new FieldWriter();
  for (const field of fields) writer.bytes(Buffer.from(field, 'latin1'));
  return writer.u32(replyBytes).u8(0).finish();
}

/** Splits a response into its parts. `facts` is 0 for an error reply. */
export function splitFacts(
  response: Buffer,
  requested: number = REQUESTED.facts,
): { reply: Buffer; facts: number; fields: string[] } {
  const facts = response.at(-1) ?? 0;
  const fields: string[] = [];
  if ((facts & HAS_FACTS) === 0) return { reply: response, facts: 0, fields };
  const body = response.subarray(0, -1);
  if (requested !== REQUESTED.fields || body.at(-1) !== 0) return { reply: body, facts, fields };
  const replyBytes = new FieldReader(body.subarray(-FIELDS_TRAILER_BYTES)).u32();
  const reader = new FieldReader(body.subarray(replyBytes, -FIELDS_TRAILER_BYTES));
  while (!reader.isAtEnd()) fields.push(reader.bytes().toString('latin1'));
  return { reply: body.subarray(0, replyBytes), facts, fields };
}
