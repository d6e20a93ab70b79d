/**
 * An empty node with neither peers nor seeds may be a new cluster, or the first node of a grown cluster that has lost
 * its disk. In the second case the other members keep dialling it, so it listens for them before it serves clients.
 */
import { Pause } from '../background/pause.js';
import type { Clock } from '../ports/clock.js';
import type { Timers } from '../ports/timers.js';
import type { GossipMembership } from './gossip-membership.js';
import { LONE_ADOPTION_WAIT_MS, LONE_DIAL_WAIT_MS, LONE_POLL_MS } from './limits.js';

/** Returns a test for the same wait, counted from its first call, for a task that would create state of its own. */
export function formerClusterWait(
  clock: Clock,
  membership: GossipMembership,
  wasGreeted: () => boolean,
): () => boolean {
  let sinceUs: number | undefined;
  return () => {
    sinceUs ??= clock.monotonicUs();
    const waitMs = wasGreeted() ? LONE_ADOPTION_WAIT_MS : LONE_DIAL_WAIT_MS;
    return membership.nodes().length === 1 && clock.monotonicUs() - sinceUs < waitMs * 1000;
  };
}

/** Resolves once this node knows other members, or can assume that there are none. Rejects with `StoreError`. */
export async function awaitFormerCluster(
  timers: Timers,
  membership: GossipMembership,
  wasDialled: () => boolean,
): Promise<void> {
  const pause = new Pause(timers);
  for (let ms = 0; ms < (wasDialled() ? LONE_ADOPTION_WAIT_MS : LONE_DIAL_WAIT_MS); ms += LONE_POLL_MS) {
    if (!(await membership.isFresh())) return;
    await pause.sleep(LONE_POLL_MS);
  }
}
