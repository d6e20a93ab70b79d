import assert from 'node:assert/strict';
import { SILENT_MAX_MS } from '../../wire/limits.js';

/** A node that has stood still for so long may be out: others may say so after `SILENT_MAX_MS`. */
export const STANDSTILL_MS = 600;
export const STANDSTILL_LOOK_MS = 100;
/** What it has read is good for so long. If that took longer, it reads anew; on a busy machine it may always do, so not for ever. */
export const READ_FRESH_MS = 200;
export const READ_TRIES_MAX = 3;
/** For how long another node may answer until it does not count as reached. */
export const REACH_MS_MAX = 300;
/** How often it is asked whether somebody reaches a node whose link is lost. */
export const LOST_AGAIN_MS = 200;
/** When a node is told again that could not answer. */
export const TELL_AGAIN_MS = 5;
/** After this time without an answer of all others, whoever has asked for a change is told to ask again: so nobody gives it up unknown. */
export const WAIT_TO_LEAD_MS = 200;
/** How often two nodes compare the members before one leads. A difference that stays is not to stop it for ever. */
export const COMPARED_MAX = 5;
/** For how long transactions keep keys that another node is to lead, and how long that one waits for all that is under way. */
export const HAND_OVER_MS = 1_000;
export const HAND_OVER_MS_MAX = 5_000;
/** For how long others lead the keys of a node whose store fails, or whose batch is undecided. */
export const STEP_BACK_MS = 2_000;
/** A node that is back leads again after this time: its new links may not last. */
export const COME_IN_MS = 300;

assert(STANDSTILL_MS < SILENT_MAX_MS && READ_FRESH_MS < REACH_MS_MAX);

/** For this long after a leader was asked for locks, it certainly still grants them, and for as long again to cover a commit. */
export const HELD_MS = 200;

export const CLAIM = {
  /** A prefix is claimed after `programs` programs within `windowMs` whose first `sameKeys` declared keys are equal. */
  programs: 16,
  windowMs: 4_000,
  sameKeys: 3,
  /** One job in `sampleEvery` is counted. A prefix needs `samplesMin` within `changeMs`, and `ownTimes` more from own clients than from other nodes. */
  sampleEvery: 7,
  samplesMin: 32,
  ownTimes: 10,
  /** A collection with this many rows takes too long to load at a new leader. */
  heavyRows: 10_000,
  /** These bound the memory for counting programs. */
  countedMax: 1_024,
  keyBytesMax: 256,
  perNodeMax: 64,
  /** The least time between two changes of a node's claims. After each, all leaders have their view confirmed again. */
  changeMs: 1_000,
  idleMs: 60_000,
} as const;
