import type { TypeModule } from '../type-module.js';
import { hash } from './view.js';

export const hashType: TypeModule = {
  name: 'hash',

  view: hash,
};
