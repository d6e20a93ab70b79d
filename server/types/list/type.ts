import type { TypeModule } from '../type-module.js';
import { compareLists, listDifference } from './compare.js';
import { List } from './list.js';
import { listEncoding, listUsage } from './memory.js';
import { listRdb } from './rdb.js';
import { events, family } from './traits.js';
import { list } from './view.js';

export const listType: TypeModule = {
  name: 'list',
  rdb: listRdb,
  compare: compareLists,
  difference: listDifference,
  // The elements get new positions, so that concurrent writes to the same list do not collide.
  renamed(elements, log) {
    const pushed = new List([], log);
    pushed.push(
      elements.map(({ value }) => value),
      false,
    );
    return [...pushed.elements()];
  },
  encoding: listEncoding,
  memory: listUsage,
  isQueue: true,

  family,
  events,
  view: list,
};
