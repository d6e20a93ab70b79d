/** The limits of search. `../docs/search.md` lists those that clients can reach. */

/** `offset + limit` of a search, and the count of `KNN`, as in Redis. */
export const RESULTS_MAX = 1_000_000;

/** Every write is compared with the prefixes of all indexes. Concurrent creations can exceed this by a few. */
export const INDEXES_MAX = 256;
/** The names of dropped indexes are remembered too. */
export const INDEX_NAME_BYTES_MAX = 512;
/** The arguments of `FT.CREATE`, which every node stores and parses. */
export const DEFINITION_BYTES_MAX = 64 * 1024;
/** The name of an index, a field or a parameter, a prefix and a path. */
export const NAME_BYTES_MAX = 1024;
export const FIELDS_MAX = 256;
/** Each write compares its key with the prefixes. */
export const PREFIXES_MAX = 64;
export const STOP_WORDS_MAX = 1024;
export const DIMENSIONS_MAX = 32_768;

/** The arguments of `FT.SEARCH`, which are sent to every node. */
export const REQUEST_BYTES_MAX = 1024 * 1024;
export const REQUEST_ARGUMENTS_MAX = 4096;
/** A query, together with each use of a parameter that is not a vector. */
export const QUERY_BYTES_MAX = 64 * 1024;
/** Parentheses and negations. redis-om adds a level for each condition. */
export const QUERY_DEPTH_MAX = 256;
/** Words, tags, ranges and other conditions. */
export const QUERY_CLAUSES_MAX = 2048;
/** `KNN` and `VECTOR_RANGE`, each of which may compare all vectors. */
export const VECTOR_CLAUSES_MAX = 8;
export const PARAMETERS_MAX = 1024;
/** The arguments of `RETURN`. */
export const RETURNED_MAX = 1024;
export const RETURNED_BYTES_MAX = 32 * 1024;

/** The indexed fields of one document. They are copied without a pause, so a larger document is not indexed. */
export const DOCUMENT_BYTES_MAX = 2 * 1024 * 1024;
/** The values of those fields. Each item of an array counts, but not each word or tag of a string. */
export const DOCUMENT_VALUES_MAX = 16_384;
/** Longer tags are cut, as in Redis, and so are words. */
export const TERM_BYTES_MAX = 4096;
/** A longer string is copied from the index for each comparison, so that candidates take little of the heap. */
export const HELD_STRING_BYTES_MAX = 256;
/** The total of such strings in the hits of one evaluation. */
export const SORTED_BYTES_MAX = 32 * 1024 * 1024;
/** The different words and tags that a ranked query finds. Every node reports how many documents have each. */
export const SCORED_TERMS_MAX = 10_000;
/** A slice of search work. The count of steps matters in simulations, where no time passes during a slice. */
export const SLICE_US_MIN = 2000;
export const SLICE_US_MAX = 10_000;
export const SLICE_STEPS_MAX = 256;
/** How long changed keys wait for others, unless a search needs them. */
export const FEED_DELAY_MS = 20;
/** The pause after a failed read, and between the checks of an index that does not fit into memory. */
export const FEED_RETRY_MS = 250;
/** One step indexes rows of this size. Each row counts as `KEY_READ_BYTES` larger. */
export const FEED_STEP_BYTES = 16 * 1024;
export const KEY_READ_BYTES = 160;
export const REMOVALS_PER_STEP = 256;
/** The dirty keys of one index, each counted as `DIRTY_KEY_BYTES` longer. Beyond it, partitions are scanned again. */
export const DIRTY_BYTES_MAX = 32 * 1024 * 1024;
export const DIRTY_KEY_BYTES = 140;
/** A node's `ArrivalLog` keeps once or twice this much. Each key counts as `ARRIVAL_BYTES` longer. */
export const ARRIVAL_LOG_BYTES = 8 * 1024 * 1024;
export const ARRIVAL_BYTES = 80;
/** Concurrent scans of the store, for all indexes together. */
export const SCANS_MAX = 4;
/** A round or a scan reads this many keys from the store at once. */
export const FETCHED_KEYS_MAX = 32;
/** A key that still lacks rows after this many fetches is read with a quorum. */
export const FETCHES_PER_KEY_MAX = 8;
/** The page sizes in which a large hash without indexed fields is searched for any field. */
export const VISIBLE_SEARCH_ROWS = { first: 16, later: 256 } as const;
/** If the clock goes back further, keys that had expired are indexed again. */
export const CLOCK_SETBACK_MS_MAX = 1000;
/** A leaf of a `VersionTable`. */
export const LEAF_KEYS_MAX = 256;
/** The memory of a key in a `VersionTable`, without its name, and of its deadline. */
export const KEY_ENTRY_BYTES = 150;
export const DEADLINE_BYTES = 24;
/** The memory of a key in `FirstFields`, without the names of its fields. */
export const FIRST_FIELD_BYTES = 150;
/** After a rebuild has run out of memory, the next one waits this many times as long as that took. */
export const REBUILD_PAUSE_FACTOR = 20;
/** The other indexes must shrink by this share before a rebuild is worth trying. */
export const FREED_SHARE_MIN = 0.05;
/** A larger hash is returned only in parts. */
export const RETURNED_FIELDS_MAX = 20_000;
/** How often a read starts again because its hash has turned large or small. */
export const DOCUMENT_READS_MAX = 4;

/** The hits, keys and documents that one search may hold on a node. Concurrent searches wait beyond it. */
export const SEARCH_MEMORY_BYTES_MAX = 256 * 2 ** 20;
/** How often a search begins again because its index has changed. */
export const INDEX_CHANGES_MAX = 4;
/** Searches that are running or queued on their coordinator. */
export const QUEUED_SEARCHES_MAX = 16_384;
/** The searches of one connection that run at once. Further ones wait, so that other clients do not queue behind them. */
export const CONNECTION_SEARCHES_MAX = 32;
/** The total length of the queries that a node keeps parsed, which takes up to 100 times as much. Further ones wait. */
export const PARSED_QUERY_BYTES_MAX = 2 * 1024 * 1024;
/** A longer query counts as several searches of its connection, which thus holds at most an eighth of that total. */
export const QUERY_BYTES_PER_SEARCH = PARSED_QUERY_BYTES_MAX / 8 / CONNECTION_SEARCHES_MAX;
/** A longer query is parsed in the scheduler's slices. */
export const SHORT_QUERY_BYTES_MAX = 1024;
/** One step writes this much of a reply. A shorter value counts as the minimum, for the work of finding it. */
export const REPLY_STEP_BYTES = 64 * 1024;
export const REPLY_VALUE_BYTES_MIN = 128;
/** A step that evaluates paths also ends by the clock, because their cost cannot be estimated. */
export const TIMED_STEP_US = 500;
