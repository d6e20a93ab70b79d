import type { TypeModule } from '../type-module.js';
import { events, family } from './traits.js';
import { set } from './view.js';

export const setType: TypeModule = {
  name: 'set',

  family,
  events,
  view: set,
};
