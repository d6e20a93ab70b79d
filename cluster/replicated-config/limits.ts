/** Most bytes of all libraries together, or of all users, with their names. What one change tells has to fit a frame, and so has an answer. */
export const TEXT_BYTES_MAX = 8 * 1024 * 1024;

/**
 * So many deletions are remembered, the latest. A node that was away for more of them may bring an old text back.
 */
export const DELETIONS_MAX = 10_000;

/** How often a failed write of the row is repeated. */
export const RETRY_MS = 1_000;
