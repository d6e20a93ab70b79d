/** Maximum resends of an undecided batch to replicas that timed out but are still reachable. */
export const BATCH_RESENDS_MAX = 8;
/** Replicas learn of a commit with the next batch, or after this time. */
export const COMMIT_NOTICE_MS = 100;
/** How long a replica waits for a commit notice before it finishes replicating the batch itself. */
export const TAIL_MS_MAX = 2_000;

/**
 * Minimum retention of receipts that the origin node has not confirmed, and of fences (request ids barred from
 * running).
 */
export const RECEIPT_MS = 90_000;
/** Maximum bytes of unconfirmed receipts per leader and origin, and the overhead charged per batch. */
export const RECEIPT_BYTES_MAX = 8 * 2 ** 20;
export const RECEIPT_OVERHEAD_BYTES = 256;
/** Maximum size of a reply that is replicated in a receipt. */
export const RECEIPT_REPLY_BYTES_MAX = 64 * 1024;
