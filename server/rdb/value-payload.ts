/**
 * A value in the format of `DUMP` and `RESTORE`.
 *
 * ```
 *   [243 | what modules have attached to the key] | type u8 | value | footer          as value-types.ts and payload.ts say
 * ```
 */
import { ARRAY_FORM, encodeArray } from './array-value.js';
import { type ForeignKind, foreignKind, skipKeyMetadata } from './foreign-values.js';
import { sealed, unsealed } from './payload.js';
import { MalformedData, RdbReader, TooLong } from './rdb-reader.js';
import { encodeLength, encodeString } from './rdb-writer.js';
import { encodeStream } from './stream-value.js';
import { type RdbValue, readValue, UnknownType, WRITTEN_TYPES } from './value-types.js';

const KEY_METADATA = 243;

/** The payload that `DUMP` answers, for Redis from 7.0 on, and that of an array from 8.8 on. Fields of a hash have no expiry there. */
export function dumped({ type, words }: RdbValue): Buffer {
  const parts: Buffer[] = [Buffer.of(WRITTEN_TYPES[type])];
  if (type === 'stream') return sealed([...parts, ...encodeStream(words)]);
  if (type === 'array') return sealed([...parts, ...encodeArray(words)], ARRAY_FORM.version);
  if (type !== 'string') parts.push(encodeLength(type === 'hash' || type === 'zset' ? words.length / 2 : words.length));
  for (const [at, word] of words.entries()) {
    if (type === 'zset' && at % 2 === 1) parts.push(word);
    else parts.push(...encodeString(word));
  }
  return sealed(parts);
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
    let type = reader.byte();
    if (type === KEY_METADATA) {
      skipKeyMetadata(reader);
      type = reader.byte();
    }
    return foreignKind({ type, version }) ?? readValue(reader, { type, version });
  } catch (error) {
    if (error instanceof TooLong) return 'too long';
    if (error instanceof UnknownType) return 'unknown type';
    if (error instanceof MalformedData) return 'data';
    throw error;
  }
}
