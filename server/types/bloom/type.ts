import { BLOOM_TYPE } from '../../../cluster/types/bloom.js';
import type { TypeModule } from '../type-module.js';
import { compare } from './compare.js';
import { rdb } from './rdb.js';
import { family, redisModule } from './traits.js';
import { view } from './view.js';

export const bloomType: TypeModule = {
  name: BLOOM_TYPE,
  rdb,
  compare,

  family,
  redisModule,
  view,
};
