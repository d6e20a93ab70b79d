import { DB_COUNT } from '../../../cluster/ring/address.js';
import { EVICTION_POLICIES } from '../../../cluster/storage/cache/eviction-policy.js';
import { row } from '../option-row.js';
import { GB, integer, MB, oneOf, size } from '../option-types.js';

export const DATA_OPTIONS = [
  row('databases', integer(1, DB_COUNT), 16, 'Number of databases for `SELECT`.'),
  row(
    'maxmemory',
    size(0, 1024 * GB),
    0,
    "Memory limit for cached keys and for writes not yet flushed to disk. 0 means 1/32 of the machine's memory, between 100mb and 2gb. Other values below 8mb are raised to 8mb. With `storage memory`, it limits all of a node's data, and 0 means no limit.",
    { mutable: true },
  ),
  row(
    'maxmemory-policy',
    oneOf(...EVICTION_POLICIES),
    'noeviction',
    "What to do when a node's data exceeds `maxmemory`. `noeviction` keeps all keys and serves the excess from disk, or with `storage memory` rejects writes with `OOM`. Other policies delete keys from both memory and disk, choosing among all keys (`allkeys-…`) or keys with a TTL (`volatile-…`): least recently used (`lru`), least frequently used (`lfu`), at `random`, or soonest to expire (`ttl`). Nothing is evicted unless `maxmemory` is set. Must be the same on all nodes.",
    { mutable: true },
  ),
  row('key-max-len', size(1, 64 * 1024), 64 * 1024, 'Maximum key size in bytes.', { mutable: true }),
  row('value-max-len', size(1, 64 * MB), 16 * MB, 'Maximum value size in bytes. Must be the same on all nodes.'),
] as const;
