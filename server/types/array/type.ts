import type { TypeModule } from '../type-module.js';
import { events, family } from './traits.js';
import { array } from './view.js';

export const arrayType: TypeModule = {
  name: 'array',

  family,
  events,
  view: array,
};
