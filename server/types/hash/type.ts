import type { TypeModule } from '../type-module.js';
import { events, family } from './traits.js';
import { hash } from './view.js';

export const hashType: TypeModule = {
  name: 'hash',

  family,
  events,
  view: hash,
};
