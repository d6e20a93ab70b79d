import type { TypeModule } from '../type-module.js';
import { sortedSet } from './view.js';

export const sortedSetType: TypeModule = {
  name: 'zset',

  view: sortedSet,
};
