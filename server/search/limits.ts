/** The limits of search. `../docs/search.md` lists those that clients can reach. */

/** `offset + limit` of a search, and the count of `KNN`, as in Redis. */
export const RESULTS_MAX = 1_000_000;

/** Every write is compared with the prefixes of all indexes. Concurrent creations can exceed this by a few. */
export const INDEXES_MAX = 256;
/** The names of dropped indexes are remembered too. */
export const INDEX_NAME_BYTES_MAX = 512;
