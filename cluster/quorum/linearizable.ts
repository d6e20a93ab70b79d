/**
 * HOT PATH. What makes a key linearizable while its replicas are up. Its leader orders all writes. A read consults a
 * majority, and replies once every later read is sure to find its result (Attiya, Bar-Noy and Dolev, 1995).
 */

import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';

export function isLinearizable({ r, w, reconcile }: KeyspaceRow, { n }: Placement): boolean {
  return r + w > n && reconcile === 'newest';
}

/** How many primaries a read consults if they are reachable. It succeeds with R. */
export function readersWanted(keyspace: KeyspaceRow, placement: Placement): number {
  const r = Math.min(keyspace.r, placement.n);
  return isLinearizable(keyspace, placement) ? Math.max(r, (placement.n >> 1) + 1) : r;
}

/**
 * How many replicas must have the result of a read before the reply. While a partition moves, a later read may consult
 * any of its old and new replicas.
 */
export function holdersWanted(keyspace: KeyspaceRow, placement: Placement): number {
  return isLinearizable(keyspace, placement) ? placement.written - readersWanted(keyspace, placement) + 1 : 0;
}
