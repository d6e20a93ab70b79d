import assert from 'node:assert/strict';

/** How often a node asks the others what was written, even if none of them says that there is something. */
export const ASK_AGAIN_MS = 250;
/** A node that has not asked for so long does not want to know any more. */
export const FORGET_MS = 5_000;
/** So many bytes of names are kept for a node that does not ask. If there are more, any key may have been written. */
export const NAMES_BYTES_MAX = 1024 * 1024;

assert(FORGET_MS > 4 * ASK_AGAIN_MS);
