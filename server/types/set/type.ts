import type { TypeModule } from '../type-module.js';
import { set } from './view.js';

export const setType: TypeModule = {
  name: 'set',

  view: set,
};
