/** The internal limits of a distributed search. Those that clients can reach are in `../limits.ts`. */
import assert from 'node:assert';
import { FRAME_BYTES_MIN, SILENT_MAX_MS } from '../../../cluster/wire/limits.js';

/** Sizes at which a search changes its method. The simulator lowers them, so that rare paths become common. */
export interface SearchThresholds {
  /** A differing range with more entries is split instead of listed. */
  readonly listedEntriesMax: number;
  readonly rangesPerRoundMax: number;
  /** With more differing keys and ranges, a search asks all primaries which of them agree. */
  readonly differencesBeforeSurvey: number;
  /** With more differing keys, a search repairs these by reading them, and begins again. */
  readonly differingKeysMax: number;
  /** Evaluators return this many hits beyond the page at most, to replace those that change before they are read. */
  readonly spareHitsMax: number;
  /** A piece of a result ends with the first item that takes it to this size. */
  readonly pieceBytes: number;
  /** From this cost on, all nodes share an evaluation. A document costs 1, and more if its vector is compared. */
  readonly spreadCostMin: number;
  /** `Coordinator.keys` lists about this many keys at a time. */
  readonly listedKeys: number;
}

export const SEARCH_THRESHOLDS: SearchThresholds = {
  listedEntriesMax: 48,
  rangesPerRoundMax: 512,
  differencesBeforeSurvey: 128,
  differingKeysMax: 10_000,
  spareHitsMax: 1_024,
  pieceBytes: 128 * 1024,
  spreadCostMin: 20_000,
  listedKeys: 10_000,
};

export const SPARE_HITS_MIN = 16;
/** Comparing this many dimensions of a vector costs as much as testing a document. */
export const DIMENSIONS_PER_COST = 16;
/** `Coordinator.keys` passes on this many keys at a time. */
export const KEYS_PER_BATCH = 1_000;

/** Searches that a node runs at once as their coordinator, and steps that it runs at once for other nodes. */
export const ACTIVE_SEARCHES_MAX = 128;
export const JOBS_MAX = 1_024;

/** A node that has no result after this time says so, and is asked again. Its silence therefore means a fault. */
export const POLL_MS = 40;
/** A job is dropped if its coordinator has not asked for this long. */
export const JOB_IDLE_MS = 2_000;
/** A node is late after this much silence, plus `LATE_ROUND_TRIPS` of its recent round trips. */
export const LATE_MS = 120;
export const LATE_ROUND_TRIPS = 3;
/** A node is also late if it responds, but has not indexed its backlog within this time. */
export const BACKLOG_MS = 1_000;
/** How long searches avoid a node that has disagreed with the others. */
export const LAGGING_US = 5_000_000;

/** The pauses between the attempts of a search double within these bounds. */
export const PAUSE_MS = { min: 1, max: 100 } as const;
/** A search without a quorum keeps trying for this long. */
export const QUORUM_WAIT_US = 300_000;

/** The keys that the coordinator evaluates itself are sent to the evaluators in one frame. */
export const EXCLUDED_BYTES_MAX = 4 * 2 ** 20;
/** The first batch of reads has `first` keys. Later ones have about `bytes`, judging by the batch before. */
export const READ_BATCH = { first: 32, max: 256, bytes: 2 ** 20 } as const;
/** Approximate heap bytes besides the strings and contents. */
export const ITEM_BYTES = { hit: 160, entry: 80, document: 320 } as const;
/** Loops over hits and entries yield after this many. */
export const ITEMS_PER_YIELD = 2_048;

assert(POLL_MS < LATE_MS && LATE_MS < SILENT_MAX_MS && SILENT_MAX_MS < JOB_IDLE_MS);
assert(2 * EXCLUDED_BYTES_MAX < FRAME_BYTES_MIN);
