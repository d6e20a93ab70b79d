/** A larger batch is written as ordinary puts. */
export const BATCH_ROWS_MAX = 8_192;
export const BATCH_MESSAGE_BYTES_MAX = 4 * 2 ** 20;
/** Maximum resends of an undecided batch to replicas that timed out but are still reachable. */
export const BATCH_RESENDS_MAX = 8;
/** Replicas learn of a commit with the next batch, or after this time. */
export const COMMIT_NOTICE_MS = 100;
/** A replica completes a batch itself if it has not learned of its commit by then. */
export const TAIL_MS_MAX = 2_000;

/** Receipts that their origin has not confirmed, and fences, are kept for at least this long. */
export const RECEIPT_MS = 90_000;
/** Maximum bytes of unconfirmed receipts per leader and origin, and the overhead charged per batch. */
export const RECEIPT_BYTES_MAX = 8 * 2 ** 20;
export const RECEIPT_OVERHEAD_BYTES = 256;
/** A longer reply is not replicated. */
export const RECEIPT_REPLY_BYTES_MAX = 64 * 1024;
