import { namesAndValuesOf, tableUsage } from '../../datatypes/collection-memory.js';
import type { TypeModule } from '../type-module.js';
import { compareStreams, streamDifference } from './compare.js';
import { PART } from './parts.js';
import { streamRdb } from './rdb.js';
import { events, family } from './traits.js';
import { stream } from './view.js';

export const streamType: TypeModule = {
  name: 'stream',
  rdb: streamRdb,
  compare: compareStreams,
  difference: streamDifference,
  encoding: () => 'stream',
  memory: (sample) => tableUsage(sample, namesAndValuesOf(sample)),
  isItem: ({ name }) => name.startsWith(PART.entry),
  isQueue: true,

  family,
  events,
  view: stream,
};
