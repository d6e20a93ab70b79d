import assert from 'node:assert/strict';
import { SILENT_MAX_MS } from '../../wire/limits.js';

/** How long a transaction may have its keys if its leads do not hear that it works. Longer than any script runs. */
export const TRANSACTION_MS_MAX = 10_000;
/** How often they hear that, and for how long they do. A copy of ten million elements takes several minutes. */
export const HOLD_AGAIN_MS = 1_000;
export const WORK_MS_MAX = 15 * 60_000;
/** After this time without an answer a transaction does not begin to write any more, because its keys may soon be given to others. */
export const COMMIT_MS_MAX = 8_000;
/**
 * After this time a lead that has not answered to a commit no longer writes it alone, and other leads write all of a transaction that has not
 * ended: once a node is silent for `SILENT_MAX_MS`, others lead its keys.
 */
export const COMMIT_LATE_MS = 300;
/** So long a new lead waits until others have written what was committed. */
export const WRITTEN_MS_MAX = 2 * COMMIT_LATE_MS;
/** So long a transaction waits for leads to say whether its keys are free, before it waits for each of them in turn. */
export const TAKE_FREE_MS_MAX = 100;
/** How long a transaction waits for its keys while others have them. */
export const TAKE_MS_MAX = 10_000;
/** How often a lead looks for transactions whose nodes have gone. */
export const TRANSACTIONS_LOOK_MS = 400;
/** So many looks in a row find a node gone before the keys of its transactions are given to others. */
export const LOOKS_GONE = 2;
/** So long after it was asked, a lead certainly has the keys still, and for as long again as it takes to commit. */
export const HELD_MS = 200;
/** So many operations run in one transaction, for so long: then what they have done is written, and others have their turn. */
export const TOGETHER_MAX = 128;
export const TOGETHER_MS_MAX = 20;
/** After so many wrong assumptions in one transaction, no operation builds on those of another one. */
export const WRONG_ASSUMPTIONS_MAX = 2;
/** How many keys of a transaction a lead reads at a time. */
export const KEYS_READ_AT_ONCE = 256;
/** A collection is long if it has so many times as many elements as one row holds. */
export const LONG_TIMES = 2;
/** For so long a node remembers a long collection of which it is no replica, and so many of them. */
export const LONG_KNOWN_MS = 60_000;
export const LONG_KNOWN_MAX = 10_000;
/** For so long a node that has declined operations is sent none. */
export const DECLINED_MS = 3_000;
/** A longer operation runs at the node of its client. `TOGETHER_MAX` of them fit a frame. */
export const SENT_BYTES_MAX = 64 * 1024;
/** For so long a node waits for the answers to operations that it has sent, and for so long the other node keeps answers that were not asked for. */
export const SENT_MS_MAX = 120_000;
export const SENT_KEPT_MS = 5_000;
/** A node that stops waits for so long for operations of others, and then declines further ones for a moment. */
export const GUESTS_WAIT_MS_MAX = 2_000;
export const GUESTS_LEAVE_MS = 200;
/** How long nodes may remember a transaction that has ended everywhere. */
export const LET_GO_MS = 20;
/** If a lead does not hear that its keys are free, it is told again after this time. */
export const LET_GO_AGAIN_MS = 100;
/** If a part of a transaction can't be written, it is tried again after this time, for so long. */
export const WRITE_AGAIN_MS = 100;
export const WRITE_MS_MAX = 120_000;
/** After this time the client is told that the outcome is not known. */
export const ANSWER_WITHIN_MS = 3_000;
/** A collection that is longer in bytes gets a row for each element before the commit, also where these are few. */
export const ONE_VALUE_BYTES_MAX = 1024 * 1024;
/** Longer objects go to each replica on their own, and not through the leads. */
export const COMMIT_BYTES_MAX = 8 * 1024 * 1024;

assert(COMMIT_MS_MAX + LOOKS_GONE * TRANSACTIONS_LOOK_MS < TRANSACTION_MS_MAX);
assert(COMMIT_LATE_MS + TRANSACTIONS_LOOK_MS < SILENT_MAX_MS);
assert(2 * HELD_MS <= (LOOKS_GONE - 1) * TRANSACTIONS_LOOK_MS);
