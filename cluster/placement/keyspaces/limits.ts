/** Most characters of a difference between keyspaces that are kept and logged. */
export const KEYSPACE_DIFFERENCE_CHARS_MAX = 2_000;
