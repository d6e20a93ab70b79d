/** The limits of search. `../docs/search.md` lists those that clients can reach. */

/** `offset + limit` of a search, and the count of `KNN`, as in Redis. */
export const RESULTS_MAX = 1_000_000;
