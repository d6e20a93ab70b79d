/**
 * Arrays in the RDB format of Redis 8.8. They decode to alternating element names and values
 * (`names.ts`).
 *
 * ```
 *   count | 0, or 1 and the last inserted index | count × (index | kind | value)      all but the value are RDB lengths
 *   value:  a string for kinds 0 and 3, an i64 for 1, a double for 2
 * ```
 */

import { ARRAY_CURSOR } from '../../../cluster/types/array.js';
import { type Batch, itemCodec, type Layout } from '../../datatypes/rdb/item-codec.js';
import type { RdbCodec, RdbEncoder } from '../../datatypes/rdb/rdb-codec.js';
import { MalformedData, type RdbReader } from '../../datatypes/rdb/rdb-reader.js';
import { encodeLength, longLength } from '../../datatypes/rdb/rdb-writer.js';
import { isValkey, type ValueForm } from '../../datatypes/rdb/value-form.js';
import { INDEX_MAX, indexBytes, indexOfName } from './names.js';

const ARRAY_FORM: ValueForm = { type: 28, version: 14 };

interface Kind {
  read(reader: RdbReader): Buffer;
  skip(reader: RdbReader): void;
}

const TEXT: Kind = { read: (reader) => reader.string(), skip: (reader) => reader.skipString() };
const number = (textOf: (bytes: Buffer) => string): Kind => ({
  read: (reader) => Buffer.from(textOf(reader.take(8)), 'latin1'),
  skip: (reader) => reader.skip(8),
});
const KINDS: readonly Kind[] = [
  TEXT,
  number((bytes) => `${bytes.readBigInt64LE()}`),
  number((bytes) => decimalText(bytes.readDoubleLE())),
  TEXT,
];
/** Values are always written as strings. Redis detects numbers when it loads them. */
const WRITTEN_KIND = encodeLength(0);
const CURSOR = Buffer.from(ARRAY_CURSOR, 'latin1');

const LAYOUT: Layout = { batches: arrayElements, skip: skipArray };

export const arrayRdb: RdbCodec = itemCodec({
  words: 'pairs',
  layoutOf: (form) => (form.type === ARRAY_FORM.type && !isValkey(form) ? LAYOUT : undefined),
  encoder: arrayEncoder,
  isDumpedWhole: true,
  // The insert cursor is the first element, so it was sent with the first step.
  addCommand: (key, elements) => [
    'ARMSET',
    key,
    ...elements.flatMap(({ name, value }) => [`${indexOfName(name)}`, value]),
  ],
});

/** Yields each element's name and value, starting with the insert cursor. */
function* arrayElements(reader: RdbReader): Generator<Batch, void> {
  const count = reader.length();
  if (count === 0) throw new MalformedData('a collection is empty');
  if (hasCursor(reader)) yield { words: [CURSOR, indexBytes(readIndex(reader) + 1n)] };
  for (let left = count; left > 0; left--)
    yield { words: [indexBytes(readIndex(reader)), readKind(reader).read(reader)] };
}

function skipArray(reader: RdbReader): void {
  const count = reader.length();
  if (hasCursor(reader)) reader.length();
  for (let left = count; left > 0; left--) {
    reader.length();
    readKind(reader).skip(reader);
  }
}

/** Always writes the format of Redis 8.8, even if `version` is older. */
function arrayEncoder(version: number): RdbEncoder {
  let [count, next] = [0, 0n];
  return {
    survey({ name, value }) {
      if (name === ARRAY_CURSOR) next = value.readBigUInt64BE();
      else count++;
    },
    begin(to) {
      to.raw(Buffer.of(ARRAY_FORM.type));
      to.length(count);
      to.length(next === 0n ? 0 : 1);
      if (next !== 0n) to.raw(longLength(next - 1n));
      return version < ARRAY_FORM.version ? ['array'] : [];
    },
    write(to, { name, value }) {
      if (name === ARRAY_CURSOR) return;
      to.raw(longLength(indexOfName(name)));
      to.raw(WRITTEN_KIND);
      to.string(value);
    },
    end: () => ARRAY_FORM.version,
  };
}

/** Recovers the string that Redis stored as this double: the shortest digits, with a decimal point and no exponent. */
export function decimalText(value: number): string {
  if (!Number.isFinite(value)) throw new MalformedData('an array has a number that is not finite');
  const [mantissa = '', exponent] = Math.abs(value).toExponential().split('e');
  const digits = mantissa.replace('.', '');
  const point = Number(exponent) + 1;
  const text =
    point <= 0
      ? `0.${'0'.repeat(-point)}${digits}`
      : `${digits.slice(0, point).padEnd(point, '0')}.${digits.slice(point) || '0'}`;
  return value < 0 || Object.is(value, -0) ? `-${text}` : text;
}

function hasCursor(reader: RdbReader): boolean {
  const flag = reader.length();
  if (flag > 1) throw new MalformedData('an array has an invalid cursor flag');
  return flag === 1;
}

function readIndex(reader: RdbReader): bigint {
  const index = reader.long();
  if (index > INDEX_MAX) throw new MalformedData('an array has an index that is too high');
  return index;
}

function readKind(reader: RdbReader): Kind {
  const kind = KINDS[reader.length()];
  if (kind === undefined) throw new MalformedData('an array has an element of an unknown kind');
  return kind;
}
