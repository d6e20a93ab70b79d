import type { TypeModule } from '../type-module.js';
import { compareSets } from './compare.js';
import { setEncoding, setUsage } from './memory.js';
import { setRdb } from './rdb.js';
import { events, family } from './traits.js';
import { set } from './view.js';

export const setType: TypeModule = {
  name: 'set',
  rdb: setRdb,
  compare: compareSets,
  encoding: setEncoding,
  memory: setUsage,

  family,
  events,
  view: set,
};
