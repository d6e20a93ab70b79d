/** How Redis 8.8 would store a sorted set. */

import {
  type CollectionSample,
  fitsListpack,
  listpackUsage,
  namesOf,
  type SizeOption,
  tableUsage,
} from '../../datatypes/collection-memory.js';

const SORTED_SET_BYTES = 16 + 32 + 640;
/** Average size of a skip list node, allowing for nodes with several levels. */
const SKIPLIST_NODE_BYTES = 45;

export function sortedSetEncoding(sample: CollectionSample, option: SizeOption): string {
  return fitsListpack(sample, option, 'zset') ? 'listpack' : 'skiplist';
}

export function sortedSetUsage(sample: CollectionSample, encoding: string): number {
  const members = namesOf(sample);
  if (encoding === 'skiplist')
    return tableUsage(sample, members) + SORTED_SET_BYTES + sample.count * SKIPLIST_NODE_BYTES;
  const scores = sample.elements.map(({ value }) => Buffer.from(String(value.readDoubleLE(0)), 'latin1'));
  return listpackUsage(sample, [...members, ...scores]);
}
