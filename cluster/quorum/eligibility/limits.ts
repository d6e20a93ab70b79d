import assert from 'node:assert/strict';
import { SILENT_MAX_MS } from '../../wire/limits.js';

/**
 * After a stall of this length a node must assume that it may be ineligible. Peers can revoke it after `SILENT_MAX_MS`.
 */
export const STALL_MS = 600;
export const STALL_CHECK_MS = 100;
/**
 * A leader repeats a read that took longer than this. Attempts are limited, because every read may be that slow on a
 * busy machine.
 */
export const READ_FRESH_MS = 200;
export const READ_TRIES_MAX = 3;
/** Timeout of a reachability probe. */
export const REACH_MS_MAX = 300;
/** Interval for asking peers whether they can reach a node whose link is lost. */
export const LINK_POLL_MS = 200;
/** How many nodes ask all peers about a lost node at once. The others wait `LINK_POLL_MS` for the result. */
export const INVESTIGATORS = 3;
/** Delay before retrying a failed announcement. */
export const ANNOUNCE_RETRY_MS = 5;
/**
 * Maximum time a request waits for peers to confirm this node's view. It is then declined, so that its origin retries
 * instead of timing out with an unknown outcome. A retry waits again: declining it at once would multiply the load.
 */
export const WAIT_TO_LEAD_MS = 200;
/**
 * Maximum membership syncs with a peer per announcement, so that a persistent difference cannot block leadership
 * indefinitely.
 */
export const MEMBERSHIP_SYNCS_MAX = 5;
/**
 * During a leadership transfer: the time after which transaction locks are revoked, and the maximum wait for all
 * in-flight work.
 */
export const TRANSFER_REVOKE_MS = 1_000;
export const TRANSFER_MS_MAX = 5_000;
/** How long a node stays ineligible after a store failure or an undecided batch. */
export const STEP_DOWN_MS = 2_000;
/** Delay before a returning node becomes eligible, because its new links may be unstable. */
export const ELIGIBLE_DELAY_MS = 300;

assert(STALL_MS < SILENT_MAX_MS && READ_FRESH_MS < REACH_MS_MAX);

/**
 * Locks stay valid for this long after they were requested from the leader, plus the same again to cover a commit. A
 * later commit may be fenced.
 */
export const LOCK_LEASE_MS = 200;

export const CLAIM = {
  /** A prefix is claimed after `programs` programs within `windowMs` whose first `sameKeys` declared keys are equal. */
  programs: 16,
  windowMs: 4_000,
  sameKeys: 3,
  /** Programs with undeclared keys need one key in common, among the first `recurringKeys` that each uses. */
  recurringKeys: 8,
  /**
   * One job in `sampleEvery` is sampled. To be claimed, a prefix needs `samplesMin` samples within `changeMs`, and
   * `ownTimes` times more jobs from local clients than from other nodes.
   */
  sampleEvery: 7,
  samplesMin: 32,
  ownTimes: 10,
  /** A collection with this many rows takes too long to load at a new leader. */
  heavyRows: 10_000,
  /** These bound the memory for counting programs. */
  countedMax: 1_024,
  keyBytesMax: 256,
  perNodeMax: 64,
  /** Minimum interval between changes to a node's claims. Each change delays the leaders that gain keys by it. */
  changeMs: 1_000,
  idleMs: 60_000,
} as const;

export const SHARE = {
  /** A share counts sixteenths of the partitions. This is part of the peer protocol. */
  parts: 16,
  /** The shares of a starting node, before it gets its full one. */
  steps: [0, 1, 2, 4, 8, 12],
  stepMs: 2_000,
  /** A node whose event loop was this late during the last `stepMs` postpones the next step, up to `stepMsMax`. */
  lateMs: 50,
  stepMsMax: 10_000,
  /** The first step waits this long at most for the node to catch up. */
  catchUpMsMax: 30_000,
} as const;

export const RELIEF = {
  /** How long a node is ineligible before its neighbours pass partitions on. Failover and quick restarts are over by then. */
  afterMs: 5_000,
  /** A returning node counts as absent until it has this share. */
  untilShare: 8,
  /** The shares to choose from. None is among `SHARE.steps`, so that peers can tell a healthy node from a weak one. */
  shares: [15, 14, 13, 11, 10, 9, 7, 6],
  /** Partitions move only if that takes this fraction of its usual load off the busiest node. */
  gainMin: 0.05,
  /** With more nodes involved, they all use one of two shares, which takes less time to choose. */
  refinedNodesMax: 12,
} as const;

assert(RELIEF.shares.every((share) => !SHARE.steps.some((step: number) => step === share)));
