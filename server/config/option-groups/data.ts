import { DB_COUNT } from '../../../cluster/ring/address.js';
import { EVICTION_POLICIES } from '../../../cluster/storage/cache/eviction-policy.js';
import { row } from '../option-row.js';
import { GB, integer, MB, milliseconds, oneOf, size } from '../option-types.js';

export const DATA_OPTIONS = [
  row('databases', integer(1, DB_COUNT), 16, 'Number of databases for `SELECT`.'),
  row(
    'maxmemory',
    size(0, 1024 * GB),
    0,
    "[Memory](operating.md#memory) for cached keys and unflushed writes; at least 8mb is used. 0 means 1/32 of the machine's, between 100mb and 2gb. With `storage memory` it limits all data, and 0 means no limit.",
    { mutable: true },
  ),
  row(
    'maxmemory-policy',
    oneOf(...EVICTION_POLICIES),
    'noeviction',
    '`noeviction` serves data beyond `maxmemory` from disk, or rejects writes with `storage memory`. The others [delete keys](operating.md#as-a-cache) as in Redis, if `maxmemory` is set. Must match on all nodes.',
    { mutable: true },
  ),
  row('key-max-len', size(1, 64 * 1024), 64 * 1024, 'Maximum key size.', { mutable: true }),
  row('value-max-len', size(1, 64 * MB), 16 * MB, 'Maximum value size. Must match on all nodes.'),
  row(
    'search-timeout-ms',
    milliseconds(1, 3_600_000),
    30_000,
    'Time after which a search fails, including its wait for an index build.',
    { mutable: true },
  ),
  row(
    'search-maxmemory',
    size(0, 1024 * GB),
    0,
    "Memory for [search indexes](search.md), in addition to `maxmemory`. 0 means a quarter of the machine's.",
    { mutable: true },
  ),
] as const;
