import { TYPE_MODULES } from '../types/table.js';
import type { KeyType } from '../types/view/key-type.js';
import { string } from './string-view.js';

/** The types by the name that `TYPE` returns, in the order of the page's menus. */
export const KEY_TYPES: ReadonlyMap<string, KeyType> = new Map(
  [string, ...TYPE_MODULES.map(({ view }) => view)].map((type) => [type.form.name, type]),
);
