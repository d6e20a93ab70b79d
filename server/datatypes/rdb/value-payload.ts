/**
 * A value in the format of `DUMP` and `RESTORE`.
 *
 * ```
 *   [243 | what modules have attached to the key] | type u8 | value | footer          as value-types.ts and payload.ts say
 * ```
 */

import { workNow } from '../../../cluster/collections/key-command.js';
import type { CollectionType, Element } from '../../../cluster/versioning/collection.js';
import { elementsPayload, streamPayload } from './collection-payload.js';
import { type ForeignKind, foreignKind, skipKeyMetadata } from './foreign-values.js';
import { sealed, unsealed } from './payload.js';
import { MalformedData, RdbReader, TooLong } from './rdb-reader.js';
import { encodeString } from './rdb-writer.js';
import { streamOf } from './stream-value.js';
import type { ValueForm } from './value-form.js';
import { type RdbValue, readValue, UnknownType, WRITTEN_TYPES } from './value-types.js';

const KEY_METADATA = 243;

/** The payload that `DUMP` answers, for Redis from 7.0 on, and that of an array from 8.8 on. Fields of a hash have no expiry there. */
export function dumped({ type, words }: RdbValue): Buffer {
  if (type === 'string') return sealed([Buffer.of(WRITTEN_TYPES.string), ...words.flatMap(encodeString)]);
  return dumpedElements(type, namedIn(type, words));
}

/** As `dumped`. */
export function dumpedElements(type: CollectionType, elements: Iterable<Pick<Element, 'name' | 'value'>>): Buffer {
  return Buffer.concat(
    workNow(type === 'stream' ? streamPayload(streamOf(elements)) : elementsPayload(type, elements)),
  );
}

function* namedIn(type: CollectionType, words: readonly Buffer[]): Generator<Pick<Element, 'name' | 'value'>, void> {
  // A list has only values, and a set only names.
  const behind = type === 'list' || type === 'set' ? 0 : 1;
  for (let at = 0; at < words.length; at += 1 + behind) {
    yield { name: type === 'list' ? '' : words[at].toString('latin1'), value: words[at + behind] };
  }
}

/** Why a payload can't be restored: its checksum is wrong, it has no valid value, a string is too long, or there is no such type here. */
export type PayloadFault = 'footer' | 'data' | 'too long' | ForeignKind | 'unknown type';

/** The value of a payload, if none of its strings has more than `stringBytesMax` bytes. */
export function restored(payload: Buffer, stringBytesMax: number): RdbValue | PayloadFault {
  const body = unsealed(payload);
  if (body === undefined) return 'footer';
  const { bytes, version } = body;
  const reader = new RdbReader(bytes, stringBytesMax);
  try {
    const form = formIn(reader, version);
    return typeof form === 'string' ? form : readValue(reader, form);
  } catch (error) {
    return faultOf(error);
  }
}

/** Reads what stands before the value. */
export function formIn(reader: RdbReader, version: number): ValueForm | ForeignKind {
  let type = reader.byte();
  if (type === KEY_METADATA) {
    skipKeyMetadata(reader);
    type = reader.byte();
  }
  return foreignKind({ type, version }) ?? { type, version };
}

/** What reading has thrown. Other errors are thrown again. */
export function faultOf(error: unknown): PayloadFault {
  if (error instanceof TooLong) return 'too long';
  if (error instanceof UnknownType) return 'unknown type';
  if (error instanceof MalformedData) return 'data';
  throw error;
}
