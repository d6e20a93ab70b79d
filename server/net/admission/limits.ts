/** Limits for `CLIENT PAUSE`, write backpressure and the admission window. */

/** A long pause is checked again after this time, because no timer may be longer than 2^31 ms. */
export const PAUSE_STEP_MS_MAX = 3_600_000;

/** How often queued writes are checked for free capacity or a timeout. */
export const BACKPRESSURE_POLL_MS = 10;

/** Queued writes are rejected once none has been admitted for this many request timeouts. */
export const BACKPRESSURE_TIMEOUTS_MAX = 5;

/** Maximum queued writes admitted per tick. */
export const WRITES_ADMITTED_PER_TICK = 128;

export const WINDOW = {
  /** The limit shrinks above `longLag` and grows up to `shortLag`, both as shares of the timeout. */
  longLag: 0.125,
  shortLag: 0.08,
  /** A long lag sets the limit to at most half of the commands in flight plus `headroom`, but not below `min`. */
  headroom: 32,
  min: 16,
  growth: 1.5,
  /** Growth waits until the last peak has decayed, by this factor at each sample, because a single sample can be low by chance. */
  lagDecay: 0.8,
  /** A command stops counting after this many samples. It probably waits for a lock or an element, and costs nothing. */
  countedAge: 6,
  /** The limit is lifted after this many samples in which it was not needed. */
  unneededAge: 24,
} as const;
