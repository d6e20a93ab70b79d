/**
 * Recent writes remembered per `NOLOOP` client, to suppress invalidations when other replicas report the same write.
 */
export const OWN_WRITES_MAX = 256;
/**
 * Maximum keys remembered per client as changed while its requests were in flight. Beyond that, all keys those requests
 * read count as changed.
 */
export const RACING_KEYS_MAX = 1024;
