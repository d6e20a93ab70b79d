import type { TypeModule } from '../type-module.js';
import { compareHashes } from './compare.js';
import { hashEncoding, hashUsage } from './memory.js';
import { hashRdb } from './rdb.js';
import { searchableHash } from './searchable.js';
import { events, family } from './traits.js';
import { hash } from './view.js';

export const hashType: TypeModule = {
  name: 'hash',
  rdb: hashRdb,
  compare: compareHashes,
  encoding: hashEncoding,
  memory: hashUsage,
  searchable: searchableHash,

  family,
  events,
  view: hash,
};
