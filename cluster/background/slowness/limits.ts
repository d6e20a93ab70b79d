import assert from 'node:assert/strict';

/** The pauses between samples, in turn. They are uneven, because a steady timer falls into step with a CPU quota. */
export const SAMPLE_PAUSES_MS = [37, 113, 71, 29, 151, 53] as const;
/** Without requests, a node only checks for new ones, at this interval. */
export const IDLE_PAUSE_MS = 200;
/** Sampling continues for this long after the last request. */
export const ACTIVE_MS = 3_000;
/** Samples are summarized over windows of this length. */
export const WINDOW_MS = 1_000;
/** Maximum samples of one kind in a window. */
export const SAMPLES_MAX = 32;
/** Maximum peers that a node measures, and compares itself with, in one window. */
export const COMPARED_PEERS_MAX = 4;
/** A link whose last reply was quicker than this needs no PING. */
export const PROBE_ABOVE_US = 5_000;
/** The lag of a single leader counts only this much, because it concerns a part of the keys. */
export const LEADER_LAG_WEIGHT = 0.5;

export const SLOW = {
  /** A delay is an outlier if it exceeds this multiple of the peers' median, plus this share of `peer-timeout-ms`. */
  timesPeers: 4,
  timeoutShare: 0.015,
  /** A node that gets this share of a core is late because of its own work, which would move with its keys. */
  busyCpuShare: 0.5,
  /** A node is slow after `outliersMin` of its last `windows` windows had an outlier. */
  outliersMin: 4,
  windows: 6,
  /** It has recovered after this long without an outlier. The time doubles with each relapse within `relapseMs`. */
  recoveryMsMin: 10_000,
  recoveryMsMax: 640_000,
  relapseMs: 600_000,
} as const;

assert(SLOW.windows * WINDOW_MS < SLOW.recoveryMsMin && WINDOW_MS < ACTIVE_MS);
