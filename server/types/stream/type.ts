import type { TypeModule } from '../type-module.js';
import { stream } from './view.js';

export const streamType: TypeModule = {
  name: 'stream',

  view: stream,
};
