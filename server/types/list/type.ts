import type { TypeModule } from '../type-module.js';
import { list } from './view.js';

export const listType: TypeModule = {
  name: 'list',

  view: list,
};
