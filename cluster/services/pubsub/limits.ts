import assert from 'node:assert/strict';

/** Messages for one node are sent together at the end of a turn, or as soon as they have this length. */
export const BATCH_BYTES_MAX = 256 * 1024;
/** An empty batch keeps memory up to this size. */
export const BATCH_BYTES_KEPT = 64 * 1024;
/** Publishers wait while a node has not answered for so many bytes of messages. */
export const UNANSWERED_BYTES_MAX = 4 * 1024 * 1024;
/** What a node has subscribers for is told in pieces of about this length. */
export const TOLD_BYTES = 256 * 1024;
/** After a failure it is told again so much later. */
export const TELL_AGAIN_MS = 500;

assert(BATCH_BYTES_KEPT <= BATCH_BYTES_MAX && BATCH_BYTES_MAX < UNANSWERED_BYTES_MAX);
