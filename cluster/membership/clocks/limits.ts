/**
 * What measuring and ordinary drift explain. A wall clock that is off by more from the median of all that are known is not gone by; one
 * that was is gone by again once it is off by half of this.
 */
export const CLOCK_OFF_US = 500_000;

/** So often a node looks whether its own wall clock was set. */
export const LOOK_MS = 250;
/** So often it asks others for theirs, and so many of them at a time, in turn. */
export const ROUND_MS = 2_000;
export const ASKED_A_ROUND = 3;
/** Of each other node the last few answers are kept: the one that took the least time tells most. */
export const ANSWERS_KEPT = 4;
/** What a node has told longer ago says nothing of its clock. All are asked in less, up to 200 nodes. */
export const ANSWER_US_MAX = 150_000_000;

/** A node that starts waits so long, at the most, for so many others to tell it the time. */
export const FIRST_ANSWERS_MS = 500;
export const ASKED_FIRST = 9;

/** A wrong clock is logged again after so long. */
export const LOG_AGAIN_US = 600_000_000;
