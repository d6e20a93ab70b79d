/**
 * The uptime and reaping history that a returning node requests from its peers, to find out whether it has missed
 * deletions. Times are hybrid clock ms; little-endian.
 *
 * ```
 *   request:   kind u8
 *   response:  created u64 | for each partition: down since u64, serving since u64 (0: not serving)
 *              | for each partition: last reaped u64
 * ```
 */

import { readU64, writeU64 } from '../../bytes/words.js';
import type { Partition } from '../../ring/slots.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { QueryResponder } from '../../wire/queries.js';
import { heartbeatSlackMs } from './limits.js';

/** A node's history for one partition. */
export interface NodeState {
  /** When the node's data directory was created. */
  readonly bornMs: number;
  /** When the node went down. Of several outages, the most significant one counts. */
  readonly downSinceMs: number;
  /** When the node resumed serving with validated data, or undefined if it has not yet. */
  readonly servesSinceMs: number | undefined;
  /** When the node last reaped tombstones, or 0 if never. */
  readonly reapedMs: number;
}

const HEADER_BYTES = 8;
const ENTRY_BYTES = 16;
const REAPED_BYTES = 8;

/** Serves `QUERY_KIND.nodeState`. */
export function serveNodeState(partitionCount: number, stateOf: (partition: Partition) => NodeState): QueryResponder {
  return (_from, _body, answer) => {
    const reply = Buffer.alloc(HEADER_BYTES + partitionCount * (ENTRY_BYTES + REAPED_BYTES));
    for (let partition = 0; partition < partitionCount; partition++) {
      const { bornMs, downSinceMs, servesSinceMs = 0, reapedMs } = stateOf(partition as Partition);
      writeU64(reply, 0, bornMs);
      writeU64(reply, HEADER_BYTES + partition * ENTRY_BYTES, downSinceMs);
      writeU64(reply, HEADER_BYTES + partition * ENTRY_BYTES + 8, servesSinceMs);
      writeU64(reply, HEADER_BYTES + partitionCount * ENTRY_BYTES + partition * REAPED_BYTES, reapedMs);
    }
    answer(reply);
  };
}

/** Extracts one partition's state from a response. Returns undefined if the response is invalid. */
export function readNodeState(answer: Buffer, partition: Partition, partitionCount: number): NodeState | undefined {
  const reapedAt = HEADER_BYTES + partitionCount * ENTRY_BYTES;
  if (answer.length < reapedAt + partitionCount * REAPED_BYTES) return undefined;
  const at = HEADER_BYTES + partition * ENTRY_BYTES;
  const servesSinceMs = readU64(answer, at + 8);
  return {
    bornMs: readU64(answer, 0),
    downSinceMs: readU64(answer, at),
    servesSinceMs: servesSinceMs === 0 ? undefined : servesSinceMs,
    reapedMs: readU64(answer, reapedAt + partition * REAPED_BYTES),
  };
}

/** How long a peer has served the partition since this node went down at `sinceMs`. */
export function servedMs(
  { downSinceMs, servesSinceMs }: NodeState,
  sinceMs: number,
  clock: Pick<HybridClock, 'nowMs' | 'spanMs'>,
): number {
  const before = Math.max(0, clock.spanMs(sinceMs, downSinceMs));
  const after =
    servesSinceMs === undefined ? 0 : Math.max(0, clock.spanMs(Math.max(sinceMs, servesSinceMs), clock.nowMs()));
  return before + after;
}

/** What to do with the local data: wait, accept it as valid, or replace it with that of the peer at this index. */
export type Verdict = 'wait' | 'valid' | number;

export interface Downtime {
  /** The time up to which the local data is known to be current. */
  readonly sinceMs: number;
  readonly graceMs: number;
  /** Whether all peers have had time to respond. A majority of the primaries, counting this node, is then enough. */
  readonly acceptsMajority: boolean;
}

/**
 * Decides whether tombstones may have been reaped while this node was down. Reaping involves all primaries, so one
 * response would normally suffice. A majority is required because peers, too, may have been restored from older
 * backups.
 * @param others the states of the other primaries; undefined for those that did not respond
 */
export function judge(
  others: readonly (NodeState | undefined)[],
  { sinceMs, graceMs, acceptsMajority }: Downtime,
  clock: Pick<HybridClock, 'nowMs' | 'spanMs'>,
): Verdict {
  let source = -1;
  let longestMs = -1;
  let mustWait = false;
  let answered = 0;
  let confirmations = 1;
  for (const [at, state] of others.entries()) {
    if (state === undefined) continue;
    answered++;
    // A peer whose disk was replaced since knows nothing of earlier deletions, and this node may have the last copy of
    // the data.
    if (state.bornMs > sinceMs) continue;
    const ms = servedMs(state, sinceMs, clock);
    const { reapedMs, servesSinceMs } = state;
    const mayLack = clock.spanMs(sinceMs, reapedMs) > heartbeatSlackMs(graceMs);
    if (!mayLack) {
      confirmations++;
    } else if (servesSinceMs === undefined) {
      mustWait = true;
    } else if (ms > longestMs) {
      source = at;
      longestMs = ms;
    }
  }
  if (source >= 0) return source;
  if (mustWait) return 'wait';
  const isEnough = answered === others.length || (acceptsMajority && confirmations * 2 > others.length + 1);
  return isEnough ? 'valid' : 'wait';
}
