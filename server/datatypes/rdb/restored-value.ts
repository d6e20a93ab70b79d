/**
 * Decodes `RESTORE` payloads.
 *
 * ```
 *   [243 | module key metadata] | type u8 | value | footer          see payload.ts
 * ```
 */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { CollectionType } from '../../../cluster/versioning/collection.js';
import { foreignType, skipKeyMetadata } from './foreign-values.js';
import { stripFooterInSteps } from './payload.js';
import type { DecodedValue } from './rdb-codec.js';
import { MalformedData, RdbReader, TooLong, UnsupportedValue } from './rdb-reader.js';
import { STRING_TYPE, typeOf, UnknownType } from './value-types.js';

const KEY_METADATA = 243;

export type RestoredValue =
  { readonly type: 'string'; readonly text: Buffer } | (DecodedValue & { readonly type: CollectionType });

/** Why a payload can't be restored: a bad checksum, malformed data, an oversized string or an unsupported value. */
export type PayloadError = 'footer' | 'data' | 'too long' | 'unknown type' | `unsupported: ${string}`;

/**
 * Validates a payload and returns its value as of `nowMs`. Strings are limited to `stringBytesMax`. The result refers
 * to `payload`, which must not be modified.
 */
export function* decodeForRestore(
  payload: Buffer,
  stringBytesMax: number,
  nowMs: number,
): Work<RestoredValue | PayloadError> {
  const body = yield* stripFooterInSteps(payload);
  if (body === undefined) return 'footer';
  try {
    return yield* decode(new RdbReader(body.bytes, stringBytesMax), body.version, nowMs);
  } catch (error) {
    if (error instanceof UnsupportedValue) return `unsupported: ${error.message}`;
    if (error instanceof TooLong) return 'too long';
    if (error instanceof UnknownType) return 'unknown type';
    if (error instanceof MalformedData) return 'data';
    throw error;
  }
}

function* decode(reader: RdbReader, version: number, nowMs: number): Work<RestoredValue> {
  let type = reader.byte();
  if (type === KEY_METADATA) {
    skipKeyMetadata(reader);
    type = reader.byte();
  }
  if (type === STRING_TYPE) return { type: 'string', text: reader.string() };
  const form = { type, version };
  const foreign = foreignType(form, reader.bytes, reader.at);
  if (foreign !== undefined) throw new UnsupportedValue(`this is the value of a module. Its type is ${foreign}`);
  const { name, rdb } = typeOf(form, reader.bytes.subarray(reader.at));
  return { type: name, ...(yield* rdb.decode(reader, form, nowMs)) };
}
