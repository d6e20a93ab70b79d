import type { TypeModule } from '../type-module.js';
import { events, family } from './traits.js';
import { list } from './view.js';

export const listType: TypeModule = {
  name: 'list',

  family,
  events,
  view: list,
};
