import type { TypeModule } from '../type-module.js';
import { array } from './view.js';

export const arrayType: TypeModule = {
  name: 'array',

  view: array,
};
