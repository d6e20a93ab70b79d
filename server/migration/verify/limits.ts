/** The caps that bound the memory and the duration of `cartwheel verify`. */

/** Keys requested with one SCAN. */
export const SCAN_COUNT = 1000;
/** Keys compared concurrently. Their commands share one pipeline per server. */
export const KEYS_IN_FLIGHT_MAX = 256;
/** Estimated bytes of values being read from one side at a time. */
export const VALUE_BYTES_IN_FLIGHT_MAX = 16 * 2 ** 20;
/** The intended size of one page of a collection or a long string. */
export const PAGE_BYTES = 256 * 2 ** 10;
/** The first page is small because the size of the elements is not known yet. */
export const PAGE_ELEMENTS_FIRST = 16;
export const PAGE_ELEMENTS_MAX = 1000;
/** Bytes of keys waiting for a recheck. The scan pauses at this limit. */
export const RECHECK_BYTES_MAX = 16 * 2 ** 20;
/** Estimated memory per key awaiting a recheck, excluding its name. */
export const RECHECK_OVERHEAD_BYTES = 2048;
/** Maximum checks per key. A key that shows a new difference every time is reported as unverified. */
export const CHECKS_MAX = 5;
