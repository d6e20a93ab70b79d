import { ARRAY_CURSOR } from '../../../cluster/types/array.js';
import { scaled } from '../../datatypes/collection-memory.js';
import type { TypeModule } from '../type-module.js';
import { compareArrays } from './compare.js';
import { arrayUsage } from './memory.js';
import { arrayRdb } from './rdb.js';
import { events, family } from './traits.js';
import { array } from './view.js';

export const arrayType: TypeModule = {
  name: 'array',
  rdb: arrayRdb,
  compare: compareArrays,
  encoding: () => 'sliced-array',
  memory: (sample) => scaled(sample, arrayUsage(sample.elements)),
  isItem: ({ name }) => name !== ARRAY_CURSOR,

  family,
  events,
  view: array,
};
