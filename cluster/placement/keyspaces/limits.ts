/** Maximum length of the stored and logged description of a keyspace mismatch. */
export const KEYSPACE_DIFFERENCE_CHARS_MAX = 2_000;
