/** Lists in the RDB format. */

import { itemCodec, type Layout } from '../../datatypes/rdb/item-codec.js';
import { counted, countedEncoder, type Part, packed, STRING } from '../../datatypes/rdb/item-layouts.js';
import { listpackElements, ziplistElements } from '../../datatypes/rdb/packed.js';
import type { RdbCodec } from '../../datatypes/rdb/rdb-codec.js';

const PLAIN = 1;
/** The quicklist container tag: a single large element, or a listpack. */
const CONTAINER: Part = {
  read: (reader) => Buffer.of(reader.length()),
  skip: (reader) => void reader.length(),
};
const ONE_ELEMENT = 1;

const LAYOUTS: ReadonlyMap<number, Layout> = new Map([
  [PLAIN, counted([STRING])],
  [10, packed(ziplistElements)],
  [14, counted([STRING], ([bytes]) => ziplistElements(bytes))],
  [18, counted([CONTAINER, STRING], ([kind, bytes]) => (kind[0] === ONE_ELEMENT ? [bytes] : listpackElements(bytes)))],
]);

export const listRdb: RdbCodec = itemCodec({
  words: 'values',
  layoutOf: ({ type }) => LAYOUTS.get(type),
  encoder: () => countedEncoder(PLAIN, (to, { value }) => to.string(value)),
  addCommand: (key, elements) => ['RPUSH', key, ...elements.map(({ value }) => value)],
  lengthCommand: 'LLEN',
});
