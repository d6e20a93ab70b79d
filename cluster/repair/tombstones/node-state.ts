/**
 * What nodes tell each other so that one that was away can find out who knows what was deleted meanwhile. Times are those of
 * counters, in ms; little-endian.
 *
 * ```
 *   question:  kind u8
 *   answer:    born u64 | for each partition: away from u64, serves since u64 (0: it does not)
 *              | for each partition: forgot u64
 * ```
 */

import { readU64, writeU64 } from '../../bytes/words.js';
import type { Partition } from '../../ring/slots.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { AnswerQuery } from '../../wire/queries.js';
import { signsLostMs } from './limits.js';

/** The past of a node, for one partition. */
export interface NodeState {
  /** When its data folder was made. */
  readonly bornMs: number;
  /** When it went away. If it did so several times, the one that matters most. */
  readonly awayFromMs: number;
  /** Since when it has been back with a valid copy. Undefined: it is not yet. */
  readonly servesSinceMs: number | undefined;
  /** When it last forgot deletions; 0: never. */
  readonly forgotMs: number;
}

const HEADER_BYTES = 8;
const ENTRY_BYTES = 16;
const FORGOT_BYTES = 8;

/** Answers `QUERY_KIND.nodeState`. */
export function answerNodeState(partitionCount: number, stateOf: (partition: Partition) => NodeState): AnswerQuery {
  return (_from, _body, answer) => {
    const reply = Buffer.alloc(HEADER_BYTES + partitionCount * (ENTRY_BYTES + FORGOT_BYTES));
    for (let partition = 0; partition < partitionCount; partition++) {
      const { bornMs, awayFromMs, servesSinceMs = 0, forgotMs } = stateOf(partition as Partition);
      writeU64(reply, 0, bornMs);
      writeU64(reply, HEADER_BYTES + partition * ENTRY_BYTES, awayFromMs);
      writeU64(reply, HEADER_BYTES + partition * ENTRY_BYTES + 8, servesSinceMs);
      writeU64(reply, HEADER_BYTES + partitionCount * ENTRY_BYTES + partition * FORGOT_BYTES, forgotMs);
    }
    answer(reply);
  };
}

/** The part of an answer that is about one partition. Undefined if the answer is invalid. */
export function readNodeState(answer: Buffer, partition: Partition, partitionCount: number): NodeState | undefined {
  const forgotAt = HEADER_BYTES + partitionCount * ENTRY_BYTES;
  if (answer.length < forgotAt + partitionCount * FORGOT_BYTES) return undefined;
  const at = HEADER_BYTES + partition * ENTRY_BYTES;
  const servesSinceMs = readU64(answer, at + 8);
  return {
    bornMs: readU64(answer, 0),
    awayFromMs: readU64(answer, at),
    servesSinceMs: servesSinceMs === 0 ? undefined : servesSinceMs,
    forgotMs: readU64(answer, forgotAt + partition * FORGOT_BYTES),
  };
}

/** How long a node has served between `sinceMs`, when this node went away, and now. */
export function servedMs(
  { awayFromMs, servesSinceMs }: NodeState,
  sinceMs: number,
  clock: Pick<HybridClock, 'nowMs' | 'spanMs'>,
): number {
  const before = Math.max(0, clock.spanMs(sinceMs, awayFromMs));
  const after =
    servesSinceMs === undefined ? 0 : Math.max(0, clock.spanMs(Math.max(sinceMs, servesSinceMs), clock.nowMs()));
  return before + after;
}

/** What to do with what this node had: wait, take it for valid, or take the copy of the node with this index instead. */
export type Verdict = 'wait' | 'valid' | number;

export interface Absence {
  /** What a node had then it still has. */
  readonly sinceMs: number;
  readonly graceMs: number;
  /** Whether all others have had the time to answer: then most of the primaries are enough, with this node. */
  readonly isOver: boolean;
}

/**
 * Whether a deletion can have been forgotten while this node was away. That takes all primaries, so that each of them knows
 * of it, and one would be enough to ask. But their folders may be older copies, as this one's: so most have to say the same.
 *
 * `others`: the other primaries. Undefined for those that did not answer.
 */
export function judge(
  others: readonly (NodeState | undefined)[],
  { sinceMs, graceMs, isOver }: Absence,
  clock: Pick<HybridClock, 'nowMs' | 'spanMs'>,
): Verdict {
  let source = -1;
  let longestMs = -1;
  let mustWait = false;
  let answered = 0;
  let sure = 1;
  for (const [at, state] of others.entries()) {
    if (state === undefined) continue;
    answered++;
    // A younger folder replaced a disk, and knows nothing of the time before. What this node has may be the last copy.
    if (state.bornMs > sinceMs) continue;
    const ms = servedMs(state, sinceMs, clock);
    const { forgotMs, servesSinceMs } = state;
    const mayLack = clock.spanMs(sinceMs, forgotMs) > signsLostMs(graceMs);
    if (!mayLack) {
      sure++;
    } else if (servesSinceMs === undefined) {
      mustWait = true;
    } else if (ms > longestMs) {
      source = at;
      longestMs = ms;
    }
  }
  if (source >= 0) return source;
  if (mustWait) return 'wait';
  const isEnough = answered === others.length || (isOver && sure * 2 > others.length + 1);
  return isEnough ? 'valid' : 'wait';
}
