import { compareDumps } from '../comparison/compare-dumps.js';
import type { TypeModule } from '../type-module.js';
import { rdb } from './rdb.js';
import { SKETCH_TYPE } from './sketch.js';
import { family, redisModule } from './traits.js';
import { view } from './view.js';

export const countMinType: TypeModule = {
  name: SKETCH_TYPE,
  rdb,
  compare: (pair) => compareDumps(pair, rdb),

  family,
  redisModule,
  view,
};
