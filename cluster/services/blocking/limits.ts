import assert from 'node:assert/strict';

/** How often a node tells the leads again who waits. So a lost message costs no more than this. */
export const TELL_AGAIN_MS = 1_000;
/** A lead forgets those of whom it has heard nothing for so long. */
export const FORGET_MS = 5_000;
/** How often a lead looks whether the node whose client it has called can still be reached. If not, it calls the next one. */
export const CALL_LOOK_MS = 250;
/** How many of those who only read are called at a time. */
export const READERS_CALLED_MAX = 16;
/** How long a client may be on its way into the lines of its keys before it counts as waiting. */
export const ENTER_MS_MAX = 1_000;
/** Keys are told in messages of about this length. */
export const MESSAGE_BYTES = 256 * 1024;
/** A waiter with this many keys registers them as sets. */
export const SET_KEYS_MIN = 9;
/** How long the end of such a wait may go unreported, so that it shares a message with the client's next wait. */
export const LEAVE_DELAY_MS = 50;

assert(FORGET_MS > 2 * TELL_AGAIN_MS);
