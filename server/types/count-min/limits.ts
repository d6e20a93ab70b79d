/** The limits of count-min sketches. */

/**
 * At four bytes each, the cells must fit in one `RESTORE` under the default `client-query-buffer-limit`, because no
 * command loads a part.
 */
export const CELLS_MAX = 16_000_000;
/** Each increment writes one cell per row. The lowest probability of `CMS.INITBYPROB` gives 149 rows. */
export const DEPTH_MAX = 1_024;
/** The items of one command, multiplied by the depth. Each such cell is several objects on the heap. */
export const CELLS_PER_COMMAND_MAX = 2 ** 18;
/** The bytes of those items, multiplied by the depth, because each row hashes an item again. */
export const HASHED_BYTES_MAX = 2 ** 28;
