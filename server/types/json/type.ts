import { JSON_TYPE } from '../../../cluster/types/json.js';
import type { TypeModule } from '../type-module.js';
import { compareDocuments, documentDifference } from './compare.js';
import { flattened, JsonDocument } from './document.js';
import { jsonRdb } from './rdb.js';
import { searchableJson } from './searchable.js';
import { events, family, redisModule } from './traits.js';
import { json } from './view.js';

export const jsonType: TypeModule = {
  name: JSON_TYPE,
  rdb: jsonRdb,
  compare: compareDocuments,
  difference: documentDifference,
  copied: (elements) => [flattened(elements)],
  // A document gets a new ID, so that concurrent writes to the one it replaces do not apply to it.
  renamed(elements, log) {
    const document = new JsonDocument([], log);
    document.copy(elements);
    return document.elements();
  },
  memory: ({ storedBytes }) => storedBytes,
  searchable: searchableJson,

  family,
  events,
  redisModule,
  view: json,
};
