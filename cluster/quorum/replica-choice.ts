/**
 * HOT PATH. Chooses the replica that a get reads next: the one expected to respond first. It considers how long
 * recent responses took and how many requests are outstanding. The rank is that of C3 (Suresh et al., NSDI 2015,
 * section 3.1): the third power of the queue keeps a fast replica from getting all requests. Allocates nothing.
 */

import type { Placement } from '../placement/placement.js';
import type { Peer } from '../wire/peer.js';

/** Faster responses count as equally fast, so that the shorter queue decides. */
const EQUAL_UNDER_US = 1000;
/** Higher than any rank. */
const HIGHEST = Number.POSITIVE_INFINITY;
/** A replica that is skipped is probed again after this time, because it may have become fast. */
export const TRY_AGAIN_US = 500_000;
/** A replica that is this many times slower than the chosen one counts as slow. */
const SLOWER_TIMES = 4;

/**
 * Replicas with a lower rank are read first. `expectedUs`: the expected response time; `outstanding`: requests in flight.
 */
export function rankOf(expectedUs: number, outstanding: number): number {
  const queue = 1 + outstanding;
  // `**` would be a slow call into the engine.
  return Math.max(expectedUs, EQUAL_UNDER_US) * queue * queue * queue;
}

/**
 * The index of the reachable primary to ask next. `askedMask` has a bit for each index that was asked. -1: none is
 * left.
 */
export function nextPrimary({ n, targets }: Placement, askedMask: number, nowUs: number): number {
  let best = -1;
  let lowest = HIGHEST;
  for (let place = 0; place < n; place++) {
    const peer = targets[place]?.peer;
    if (peer === undefined || (askedMask & (1 << place)) !== 0 || !peer.reachable()) continue;
    const rank = rankOf(peer.expectedUs(nowUs), peer.queueAhead());
    if (rank < lowest) {
      lowest = rank;
      best = place;
    }
  }
  return best;
}

/**
 * Like the first choice of `nextPrimary`, for a request about many keys. It alternates between equally fast replicas, because one that
 * sees no reads considers its keys unused and evicts them.
 */
export function anyPrimary(placement: Placement, nowUs: number): number {
  const first = nextPrimary(placement, 0, nowUs);
  if (first < 0 || Math.floor(nowUs) % 2 === 0) return first;
  const second = nextPrimary(placement, 1 << first, nowUs);
  const peer = placement.targets[second]?.peer;
  return peer === undefined || peer.expectedUs(nowUs) > EQUAL_UNDER_US ? first : second;
}

/**
 * The index of a primary that has been skipped as slow and is due for a probe. It is read in addition to the quorum, so the get
 * does not wait for it. -1: none.
 */
export function primaryToTry({ n, targets }: Placement, askedMask: number, nowUs: number): number {
  let askedUs = 0;
  let tried = -1;
  for (let place = 0; place < n; place++) {
    const peer = targets[place]?.peer;
    if (peer === undefined) continue;
    if ((askedMask & (1 << place)) !== 0) askedUs = Math.max(askedUs, peer.recentGetUs());
    else if (nowUs - peer.askedUs() > TRY_AGAIN_US && peer.reachable() && isSlow(peer)) tried = place;
  }
  const peer = targets[tried]?.peer;
  return peer !== undefined && peer.recentGetUs() > SLOWER_TIMES * askedUs ? tried : -1;
}

function isSlow(peer: Peer): boolean {
  return peer.recentGetUs() > EQUAL_UNDER_US;
}
