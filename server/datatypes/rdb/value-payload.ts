/**
 * A value in the format of `DUMP` and `RESTORE`.
 *
 * ```
 *   [243 | module key metadata] | type u8 | value | footer          see value-types.ts and payload.ts
 * ```
 */

import { runToCompletion } from '../../../cluster/collections/key-command.js';
import type { CollectionType, Element } from '../../../cluster/versioning/collection.js';
import { streamOf } from '../../types/stream/rdb-reader.js';
import { elementsPayload, streamPayload } from './collection-payload.js';
import { type ForeignKind, foreignKind, skipKeyMetadata } from './foreign-values.js';
import { appendFooter, stripFooter, uncheckedFooter } from './payload.js';
import { MalformedData, RdbReader, TooLong } from './rdb-reader.js';
import { encodeString } from './rdb-writer.js';
import type { ValueForm } from './value-form.js';
import { type RdbValue, readValue, UnknownType, WRITTEN_TYPES } from './value-types.js';

const KEY_METADATA = 243;

/** Builds a `DUMP` payload that Redis 7.0+ can read (8.8+ for arrays). Hash field TTLs are omitted. */
export function dumped({ type, words }: RdbValue): Buffer {
  if (type === 'string') return appendFooter([Buffer.of(WRITTEN_TYPES.string), ...words.flatMap(encodeString)]);
  return dumpedElements(type, namedIn(type, words));
}

/** Like `dumped`, for a string, but without a checksum. */
export function uncheckedString(value: Buffer): Buffer {
  return Buffer.concat([Buffer.of(WRITTEN_TYPES.string), ...encodeString(value), uncheckedFooter()]);
}

/** Like `dumped`, from a collection's elements. */
export function dumpedElements(type: CollectionType, elements: Iterable<Pick<Element, 'name' | 'value'>>): Buffer {
  return Buffer.concat(
    runToCompletion(type === 'stream' ? streamPayload(streamOf(elements)) : elementsPayload(type, elements)),
  );
}

function* namedIn(type: CollectionType, words: readonly Buffer[]): Generator<Pick<Element, 'name' | 'value'>, void> {
  // List and set elements take one word each: a list element has only a value, and a set member only a name.
  const valueOffset = type === 'list' || type === 'set' ? 0 : 1;
  for (let at = 0; at < words.length; at += 1 + valueOffset) {
    yield { name: type === 'list' ? '' : words[at].toString('latin1'), value: words[at + valueOffset] };
  }
}

/** Why a payload can't be restored: a bad checksum, malformed data, an oversized string or an unsupported type. */
export type PayloadError = 'footer' | 'data' | 'too long' | ForeignKind | 'unknown type';

/** Decodes a payload. Strings are limited to `stringBytesMax`. */
export function restored(payload: Buffer, stringBytesMax: number): RdbValue | PayloadError {
  const body = stripFooter(payload);
  if (body === undefined) return 'footer';
  const { bytes, version } = body;
  const reader = new RdbReader(bytes, stringBytesMax);
  try {
    const form = readForm(reader, version);
    return typeof form === 'string' ? form : readValue(reader, form);
  } catch (error) {
    return payloadErrorOf(error);
  }
}

/** Skips any key metadata and reads the type byte. */
export function readForm(reader: RdbReader, version: number): ValueForm | ForeignKind {
  let type = reader.byte();
  if (type === KEY_METADATA) {
    skipKeyMetadata(reader);
    type = reader.byte();
  }
  return foreignKind({ type, version }, reader.bytes, reader.at) ?? { type, version };
}

/** Maps a decoding exception to a `PayloadError`. Rethrows anything else. */
export function payloadErrorOf(error: unknown): PayloadError {
  if (error instanceof TooLong) return 'too long';
  if (error instanceof UnknownType) return 'unknown type';
  if (error instanceof MalformedData) return 'data';
  throw error;
}
