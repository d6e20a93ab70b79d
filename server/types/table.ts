/** The collection types. Shared code asks this table, and names no type. */

import type { CollectionType } from '../../cluster/versioning/collection.js';
import { arrayType } from './array/type.js';
import { bloomType } from './bloom/type.js';
import { countMinType } from './count-min/type.js';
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
  bloomType,
  countMinType,
];

const BY_NAME = new Map(TYPE_MODULES.map((type) => [type.name, type]));

export function typeModule(name: CollectionType): TypeModule {
  const type = BY_NAME.get(name);
  if (type === undefined) throw new Error(`the type ${name} has no module`);
  return type;
}
