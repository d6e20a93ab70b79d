/**
 * HOT PATH. Chooses the replica that a get reads next: the one expected to respond first. It considers how long
 * recent responses took and how many requests are outstanding. The rank is that of C3 (Suresh et al., NSDI 2015,
 * section 3.1): the third power of the queue keeps a fast replica from getting all requests. Allocates nothing.
 */

import type { Placement } from '../placement/placement.js';
import type { Peer } from '../wire/peer.js';

/** Response times below this count as equal, so that queue length decides. */
const EQUAL_UNDER_US = 1000;
const HIGHEST = Number.POSITIVE_INFINITY;
/** A replica that is skipped is probed again after this time, because it may have become fast. */
export const PROBE_INTERVAL_US = 500_000;
/** A replica that is this many times slower than the chosen one counts as slow. */
const SLOW_FACTOR = 4;

/**
 * Replicas with a lower rank are read first. `expectedUs`: the expected response time; `outstanding`: requests in
 * flight.
 */
export function rankOf(expectedUs: number, outstanding: number): number {
  const queue = 1 + outstanding;
  // `**` would be a slow call into the engine.
  return Math.max(expectedUs, EQUAL_UNDER_US) * queue * queue * queue;
}

/**
 * Returns the position of the next reachable primary to query, or -1 if none is left. `queriedMask` has a bit for each
 * position already queried.
 */
export function nextPrimary({ n, targets }: Placement, queriedMask: number, nowUs: number): number {
  let best = -1;
  let lowest = HIGHEST;
  for (let position = 0; position < n; position++) {
    const peer = targets[position]?.peer;
    if (peer === undefined || (queriedMask & (1 << position)) !== 0 || !peer.reachable()) continue;
    const rank = rankOf(peer.expectedUs(nowUs), peer.queueAhead());
    if (rank < lowest) {
      lowest = rank;
      best = position;
    }
  }
  return best;
}

/**
 * Like the first choice of `nextPrimary`, for a request about many keys. It alternates between equally fast replicas,
 * because one that sees no reads considers its keys unused and evicts them.
 */
export function anyPrimary(placement: Placement, nowUs: number): number {
  const first = nextPrimary(placement, 0, nowUs);
  if (first < 0 || Math.floor(nowUs) % 2 === 0) return first;
  const second = nextPrimary(placement, 1 << first, nowUs);
  const peer = placement.targets[second]?.peer;
  return peer === undefined || peer.expectedUs(nowUs) > EQUAL_UNDER_US ? first : second;
}

/**
 * The index of a primary that has been skipped as slow and is due for a probe. It is read in addition to the quorum, so
 * the get does not wait for it. -1: none.
 */
export function primaryToProbe({ n, targets }: Placement, queriedMask: number, nowUs: number): number {
  let queriedUs = 0;
  let tried = -1;
  for (let position = 0; position < n; position++) {
    const peer = targets[position]?.peer;
    if (peer === undefined) continue;
    if ((queriedMask & (1 << position)) !== 0) queriedUs = Math.max(queriedUs, peer.recentGetUs());
    else if (nowUs - peer.lastGetSentUs() > PROBE_INTERVAL_US && peer.reachable() && isSlow(peer)) tried = position;
  }
  const peer = targets[tried]?.peer;
  return peer !== undefined && peer.recentGetUs() > SLOW_FACTOR * queriedUs ? tried : -1;
}

function isSlow(peer: Peer): boolean {
  return peer.recentGetUs() > EQUAL_UNDER_US;
}
