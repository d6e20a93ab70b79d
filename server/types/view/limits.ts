/** The console's limits that the views of types use. */

/** Collection elements are truncated to this size for display. */
export const ELEMENT_BYTES_MAX = 2048;
/** Keys or elements per page. Approximate for scans. */
export const PAGE_SIZE = 50;
/** A value in an error message is truncated to this size. */
export const QUOTED_BYTES_MAX = 200;
