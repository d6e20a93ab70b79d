import { JSON_TYPE } from '../../../cluster/types/json.js';
import type { TypeModule } from '../type-module.js';
import { events, family, redisModule } from './traits.js';
import { json } from './view.js';

export const jsonType: TypeModule = {
  name: JSON_TYPE,

  family,
  events,
  redisModule,
  view: json,
};
