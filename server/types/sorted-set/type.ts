import type { TypeModule } from '../type-module.js';
import { events, family } from './traits.js';
import { sortedSet } from './view.js';

export const sortedSetType: TypeModule = {
  name: 'zset',

  family,
  events,
  view: sortedSet,
};
