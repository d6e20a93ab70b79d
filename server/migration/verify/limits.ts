/** The caps that bound the memory and the duration of `cartwheel verify`. */

/** Keys requested with one SCAN. */
export const SCAN_COUNT = 1000;
/** Keys compared concurrently. Their commands share one pipeline per server. */
export const KEYS_IN_FLIGHT_MAX = 256;
/** Estimated bytes of values being read from one side at a time. */
export const VALUE_BYTES_IN_FLIGHT_MAX = 16 * 2 ** 20;
/** Bytes of keys waiting for a recheck. The scan pauses at this limit. */
export const RECHECK_BYTES_MAX = 16 * 2 ** 20;
/** Estimated memory per key awaiting a recheck, excluding its name. */
export const RECHECK_OVERHEAD_BYTES = 2048;
/** Maximum checks per key. A key that shows a new difference every time is reported as unverified. */
export const CHECKS_MAX = 5;
