/**
 * By type: the shared code that may import from it, as starts of paths. Each works on that type by its nature. The
 * check rejects an entry that is no longer needed. A new type gets a field in a table instead of an entry here.
 */
const SORT = 'server/commands/keys/sort-';
/** Stores the results of `SORT` and the `…STORE` commands. */
const STORE = 'server/commands/replace-key.ts';
/** Fields have TTLs, which older servers need as separate commands, and which `follow` holds back. */
const FIELD_TTLS = [
  'server/commands/keys/migrate.ts',
  'server/datatypes/rdb/stored-value.ts',
  'server/migration/from-redis/expiry-guard.ts',
  'server/migration/import-export/key-expiry.ts',
  'server/migration/to-redis/read-value.ts',
];

export const TYPE_USERS = {
  hash: [SORT, ...FIELD_TTLS],
  list: [SORT, STORE],
  // `ZUNION` and its relatives also read sets.
  set: [SORT, STORE, 'server/types/sorted-set/commands/zunion-zinter-zdiff.ts'],
  'sorted-set': [SORT, STORE, 'server/commands/geo/', 'server/types/set/commands/source-sets.ts'],
  // Only entries share rows and are loaded in ranges. The encoding of a stream decides the version of an RDB file.
  stream: [
    'cluster/collections/element-runs.ts',
    'cluster/collections/gap-loader.ts',
    'server/migration/import-export/export-keys.ts',
  ],
};
