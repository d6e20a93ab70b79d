/** How Redis 8.8 would store a set. */

import { parseInteger } from '../../../cluster/types/decimal.js';
import {
  type CollectionSample,
  fitsListpack,
  listpackUsage,
  namesOf,
  type SizeOption,
  tableUsage,
} from '../../datatypes/collection-memory.js';

const INTSET_HEADER_BYTES = 8;

export function setEncoding(sample: CollectionSample, option: SizeOption): string {
  const isInteger = (member: Buffer): boolean => parseInteger(member) !== undefined;
  if (sample.count <= option('set-max-intset-entries') && namesOf(sample).every(isInteger)) return 'intset';
  return fitsListpack(sample, option, 'set') ? 'listpack' : 'hashtable';
}

export function setUsage(sample: CollectionSample, encoding: string): number {
  const members = namesOf(sample);
  if (encoding === 'intset') return INTSET_HEADER_BYTES + sample.count * integerWidth(members);
  return encoding === 'listpack' ? listpackUsage(sample, members) : tableUsage(sample, members);
}

function integerWidth(entries: readonly Buffer[]): number {
  const integers = entries.map((entry) => parseInteger(entry) ?? 0n);
  return [2, 4].find((width) => integers.every((each) => BigInt.asIntN(8 * width, each) === each)) ?? 8;
}
