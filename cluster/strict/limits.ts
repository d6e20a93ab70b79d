import assert from 'node:assert/strict';
import { SILENT_MAX_MS } from '../wire/limits.js';

/** How often a lead looks after its epochs, and a voter after its votes. */
export const LOOK_MS = 200;
/** A place that has found no majority is tried again at every so many looks, or when a client needs it. */
export const TRY_AGAIN_LOOKS = 5;
/** A question that gets no answer is asked so often, while its node can be reached. */
export const CALL_TRIES_MAX = 5;
/** A longer question travels in pieces. Those of one that does not end are kept so long. */
export const PIECE_BYTES = 4 * 1024 * 1024;
export const PIECES_KEPT_MS = 30_000;
/** What one transaction may write. */
export const VOTE_BYTES_MAX = 256 * 1024 * 1024;
/** So many rows are merged, and so many keys are read, before others have their turn. */
export const ROWS_A_STEP = 1_024;
export const READS_A_STEP = 256;
/** A read that takes longer goes to the lead. So does one of a key that expires so soon. */
export const QUICK_READ_MS_MAX = 50;
export const EXPIRES_SOON_MS = 20;
/** Rows that a vote has anyway wait so long for a sync that somebody else needs. */
export const SYNC_LATER_MS = 5;
/** So long a node gathers the votes that have ended. */
export const END_LATER_MS = 20;
/** After a failed try, the next one begins after this time. */
export const AGAIN_MS = 20;

/** For so long after a link has come or gone, a command waits for a majority. Later it is refused at once. */
export const MAJORITY_WAIT_MS = 1_500;
/** For so long a command waits for a keyspace that turns strict. */
export const TURNING_WAIT_MS = 5_000;
export const TURNING_LOOK_MS = 50;
/** For so long the node of a transaction tries to find out what has become of its vote. */
export const FATE_MS_MAX = 5_000;
/** A voter asks the lead about a vote that is open for so long. */
export const VOTE_OPEN_MS_MAX = 3_000;
/** When a voter is away for so long, a new epoch begins. What it holds of the old one can't count then, whenever it comes back. */
export const AWAY_MS_MAX = 5_000;
/** Voters remember for so long that a lead has committed a vote. Leads rely on that for half as long. In counters. */
export const COMMITTED_KEPT_US = 60_000_000;
/** What is under way when the node stops may take so long. */
export const STOP_MS_MAX = 1_000;
/** So many lists of voters are kept decoded. */
export const LISTS_KEPT_MAX = 4_096;
/** An error names so many partitions. */
export const PARTITIONS_NAMED_MAX = 10;

assert(SILENT_MAX_MS < MAJORITY_WAIT_MS && 2 * FATE_MS_MAX * 1000 < COMMITTED_KEPT_US / 2);
