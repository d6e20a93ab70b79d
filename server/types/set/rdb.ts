/** Sets in the RDB format. */

import { itemCodec, type Layout } from '../../datatypes/rdb/item-codec.js';
import { counted, countedEncoder, nameWord, packed, STRING } from '../../datatypes/rdb/item-layouts.js';
import { intsetElements, listpackElements } from '../../datatypes/rdb/packed.js';
import type { RdbCodec } from '../../datatypes/rdb/rdb-codec.js';

const PLAIN = 2;

const LAYOUTS: ReadonlyMap<number, Layout> = new Map([
  [PLAIN, counted([STRING])],
  [11, packed(intsetElements)],
  [20, packed(listpackElements)],
]);

export const setRdb: RdbCodec = itemCodec({
  words: 'names',
  layoutOf: ({ type }) => LAYOUTS.get(type),
  encoder: () => countedEncoder(PLAIN, (to, { name }) => to.text(name)),
  addCommand: (key, elements) => ['SADD', key, ...elements.map(nameWord)],
});
