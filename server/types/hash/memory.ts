/** How Redis 8.8 would store a hash. */

import {
  type CollectionSample,
  fitsListpack,
  listpackUsage,
  namesAndValuesOf,
  type SizeOption,
  tableUsage,
} from '../../datatypes/collection-memory.js';

export function hashEncoding(sample: CollectionSample, option: SizeOption): string {
  if (!fitsListpack(sample, option, 'hash')) return 'hashtable';
  return sample.elements.some(({ expiryMs }) => expiryMs !== 0) ? 'listpackex' : 'listpack';
}

export function hashUsage(sample: CollectionSample, encoding: string): number {
  return (encoding === 'hashtable' ? tableUsage : listpackUsage)(sample, namesAndValuesOf(sample));
}
