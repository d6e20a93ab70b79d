import type { TypeModule } from '../type-module.js';
import { events, family } from './traits.js';
import { stream } from './view.js';

export const streamType: TypeModule = {
  name: 'stream',

  family,
  events,
  view: stream,
};
