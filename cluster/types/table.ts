/** The collection types. Storage and merging ask this table, and name no type. */

import { DECIMALS, DOUBLES } from './arithmetic.js';
import { hasOnlyCursor, isArrayItem } from './array.js';
import { BLOOM_TYPE, hasNoLayer, joinPages } from './bloom.js';
import { documentRoot, hasNoRoot, JSON_NUMBERS, JSON_TYPE } from './json.js';
import { isStreamEntry } from './stream.js';
import type { TypeRow } from './type-row.js';

/** Lists every field, so that all rows have one shape and reading a field stays fast. */
const DEFAULTS: Omit<TypeRow, 'name' | 'code'> = {
  feature: undefined,
  layout: 'rows',
  carriesEntries: false,
  hasLastingElements: false,
  hasElementTtls: false,
  arithmetic: DECIMALS,
  join: undefined,
  isSortedByName: false,
  needsAllElements: false,
  preloading: 'if fully used',
  isCounted: undefined,
  isEmpty: undefined,
  rootOf: undefined,
};

function row<Name extends string>(code: number, name: Name, fields: Partial<typeof DEFAULTS> = {}): TypeRow<Name> {
  return { code, name, ...DEFAULTS, ...fields };
}

/** Codes are stored and sent on the wire, so only append. */
const ROWS = [
  row(0, 'hash', { carriesEntries: true, hasElementTtls: true }),
  row(1, 'set'),
  row(2, 'zset', { carriesEntries: true, arithmetic: DOUBLES, needsAllElements: true, preloading: 'always' }),
  row(3, 'list', { layout: 'runs', isSortedByName: true, preloading: 'never' }),
  row(4, 'stream', { layout: 'runs', preloading: 'never', isCounted: isStreamEntry }),
  row(5, 'array', { needsAllElements: true, preloading: 'never', isCounted: isArrayItem, isEmpty: hasOnlyCursor }),
  row(6, JSON_TYPE, { layout: 'one row', arithmetic: JSON_NUMBERS, isEmpty: hasNoRoot, rootOf: documentRoot }),
  row(7, 'CMSk-TYPE', {
    feature: 'extendedTypes',
    carriesEntries: true,
    hasLastingElements: true,
    preloading: 'never',
  }),
  row(8, BLOOM_TYPE, {
    feature: 'extendedTypes',
    carriesEntries: true,
    hasLastingElements: true,
    join: joinPages,
    preloading: 'never',
    isEmpty: hasNoLayer,
  }),
];

export type CollectionType = (typeof ROWS)[number]['name'];

/** Indexed by code. */
export const TYPE_ROWS: readonly TypeRow<CollectionType>[] = ROWS;
/** Indexed by code. */
export const TYPES: readonly CollectionType[] = ROWS.map(({ name }) => name);

const BY_NAME = Object.fromEntries(ROWS.map((each) => [each.name, each])) as Record<
  CollectionType,
  TypeRow<CollectionType>
>;

export function rowOf(type: CollectionType): TypeRow<CollectionType> {
  return BY_NAME[type];
}
