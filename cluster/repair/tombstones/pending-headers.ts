/** Keeps the sweep from deleting the rows of a collection whose header has not been written yet. */

import { STAGED_MS_MAX } from '../../collections/limits.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import type { Address } from '../../ring/address.js';
import { clockIn, type ObjectBytes } from '../../versioning/codec.js';
import { COUNTERS_PER_MS } from '../../versioning/hybrid-clock.js';
import type { Dot, VersionVector } from '../../versioning/object.js';
import { awaitsHeader, hasStagingEnded } from '../../versioning/staged-rows.js';

type SweepingNode = Pick<QuorumDependencies, 'horizon' | 'hybridClock'>;

/**
 * Returns a predicate for the writes whose header may still come, because the sweep's lock does not exclude their
 * job. It runs at another site, beyond a network partition, or under a leader that has taken over since `lockedAt`.
 */
export function sparedFilter(
  node: SweepingNode,
  owner: Address,
  header: ObjectBytes | null,
  hidden: VersionVector,
  lockedAt: number,
): (dot: Dot) => boolean {
  const mayConflict = node.horizon.mayConflict(owner);
  const keyClock = header === null ? new Map() : clockIn(header);
  return (dot) => {
    if (!awaitsHeader(hidden, dot)) return header === null && dot.counter > lockedAt;
    const isExcluded = !mayConflict && dot.counter <= lockedAt;
    return !isExcluded && !hasStagingEnded(keyClock, dot) && !isHeaderOverdue(node, owner, dot);
  };
}

export function isHeaderOverdue(node: SweepingNode, owner: Address, { counter }: Dot): boolean {
  const { horizon, hybridClock } = node;
  return hybridClock.ageMs(counter) > STAGED_MS_MAX && counter + STAGED_MS_MAX * COUNTERS_PER_MS < horizon.of(owner);
}
