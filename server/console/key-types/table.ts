import { array } from './array.js';
import { hash } from './hash.js';
import { json } from './json.js';
import type { KeyType } from './key-type.js';
import { list } from './list.js';
import { set } from './set.js';
import { sortedSet } from './sorted-set.js';
import { stream } from './stream.js';
import { string } from './string.js';

/** The types by the name that `TYPE` returns, in the order of the page's menus. */
export const KEY_TYPES: ReadonlyMap<string, KeyType> = new Map(
  [string, hash, list, set, sortedSet, stream, array, json].map((type) => [type.form.name, type]),
);
