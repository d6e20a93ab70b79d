/** The collection types. Shared code asks this table, and names no type. */
import { arrayType } from './array/type.js';
import { hashType } from './hash/type.js';
import { jsonType } from './json/type.js';
import { listType } from './list/type.js';
import { setType } from './set/type.js';
import { sortedSetType } from './sorted-set/type.js';
import { streamType } from './stream/type.js';
import type { TypeModule } from './type-module.js';

/** In the order of the console's menus. */
export const TYPE_MODULES: readonly TypeModule[] = [
  hashType,
  listType,
  setType,
  sortedSetType,
  streamType,
  arrayType,
  jsonType,
];
