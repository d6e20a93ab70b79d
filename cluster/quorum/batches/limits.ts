/** Maximum resends of an undecided batch to replicas that timed out but are still reachable. */
export const BATCH_RESENDS_MAX = 8;
/** How many rows a sender remembers whose patch a witness could not apply. */
export const MISSED_BASES_MAX = 4_096;
/** Replicas learn of a commit with the next batch, or after this time. */
export const COMMIT_NOTICE_MS = 100;
/** How long a replica waits for a commit notice before it finishes replicating the batch itself. */
export const TAIL_MS_MAX = 2_000;
/** The wait grows by this much for each step of a large record. */
export const STEP_MS_MAX = 100;
/** Maximum steps of a large record that are being sent or written at once. */
export const STEPS_IN_FLIGHT_MAX = 4;
/** How long the writer of a large transaction pauses for a replica that has fallen behind. */
export const LAGGING_REPLICA_MS_MAX = 500;
/** A witness drops the first steps of a large record if no further one arrives within this time. */
export const PARTIAL_RECORD_MS_MAX = 15_000;
/** A new leader stops waiting for the completion of a record that has made no progress for this long. */
export const COMPLETION_STALL_MS = 2_000;
/** It then waits for a few more attempts, in case a missing replica is just returning. */
export const COMPLETION_RETURN_MS = 700;

/**
 * Minimum retention of receipts that the origin node has not confirmed, and of fences (request ids barred from
 * running).
 */
export const RECEIPT_MS = 90_000;
/** Maximum bytes of unconfirmed receipts per leader and origin, and the overhead charged per batch. */
export const RECEIPT_BYTES_MAX = 64 * 2 ** 20;
export const RECEIPT_OVERHEAD_BYTES = 256;
/** Maximum size of the replies to one request that are replicated in a receipt. It must fit in the smallest frame. */
export const RECEIPT_REPLY_BYTES_MAX = 16 * 2 ** 20;
/** The capacity of the log of plain writes for one leader and origin. */
export const PUT_LOG_ENTRIES = { min: 256, max: 512 * 1024 } as const;
