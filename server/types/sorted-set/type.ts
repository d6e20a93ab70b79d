import type { TypeModule } from '../type-module.js';
import { compareSortedSets } from './compare.js';
import { sortedSetEncoding, sortedSetUsage } from './memory.js';
import { sortedSetRdb } from './rdb.js';
import { events, family } from './traits.js';
import { sortedSet } from './view.js';

export const sortedSetType: TypeModule = {
  name: 'zset',
  rdb: sortedSetRdb,
  compare: compareSortedSets,
  encoding: sortedSetEncoding,
  memory: sortedSetUsage,

  family,
  events,
  view: sortedSet,
};
