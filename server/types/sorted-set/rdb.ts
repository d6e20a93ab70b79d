/** Sorted sets in the RDB format. A member's value is its score, as a double. */

import type { Element } from '../../../cluster/versioning/collection.js';
import { itemCodec, type Layout } from '../../datatypes/rdb/item-codec.js';
import { counted, countedEncoder, nameWord, type Part, packed, STRING } from '../../datatypes/rdb/item-layouts.js';
import { listpackElements, ziplistElements } from '../../datatypes/rdb/packed.js';
import type { RdbCodec } from '../../datatypes/rdb/rdb-codec.js';
import { MalformedData } from '../../datatypes/rdb/rdb-reader.js';

const PLAIN = 5;
const SCORE: Part = { read: (reader) => reader.take(8), skip: (reader) => reader.skip(8) };
/** A length-prefixed decimal score. Lengths 253 to 255 encode NaN, +inf and -inf. */
const SCORE_TEXT: Part = {
  read(reader) {
    const length = reader.byte();
    const special = { 253: Number.NaN, 254: Number.POSITIVE_INFINITY, 255: Number.NEGATIVE_INFINITY }[length];
    return score(special ?? Number(reader.take(length).toString('latin1')));
  },
  skip(reader) {
    const length = reader.byte();
    if (length < 253) reader.skip(length);
  },
};

const LAYOUTS: ReadonlyMap<number, Layout> = new Map([
  [3, counted([STRING, SCORE_TEXT])],
  [PLAIN, counted([STRING, SCORE])],
  [12, packed((bytes) => withScores(ziplistElements(bytes)))],
  [17, packed((bytes) => withScores(listpackElements(bytes)))],
]);

export const sortedSetRdb: RdbCodec = itemCodec({
  words: 'pairs',
  layoutOf: ({ type }) => LAYOUTS.get(type),
  checkValue(value) {
    if (Number.isNaN(value.readDoubleLE())) throw new MalformedData('a score is not a number');
  },
  encoder: () =>
    countedEncoder(PLAIN, (to, { name, value }) => {
      to.text(name);
      to.raw(value);
    }),
  addCommand: (key, members) => ['ZADD', key, ...members.flatMap((member) => [scoreWord(member), nameWord(member)])],
});

function scoreWord({ value }: Element): string {
  const number = value.readDoubleLE();
  return Object.is(number, -0) ? '-0' : `${number}`.replace('Infinity', 'inf');
}

/** Converts the decimal scores of a compact sorted set to doubles. */
function withScores(elements: readonly Buffer[]): Buffer[] {
  return elements.map((element, at) => (at % 2 === 0 ? element : score(scoreIn(element.toString('latin1')))));
}

function scoreIn(text: string): number {
  const infinite = /^([+-]?)inf$/i.exec(text);
  if (infinite !== null) return infinite[1] === '-' ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  return text === '' ? Number.NaN : Number(text);
}

function score(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleLE(value);
  return bytes;
}
