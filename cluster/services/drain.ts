/** The first step of a clean shutdown, while the links to the peers are still open. */

import { withTimeout } from '../background/deadline.js';
import { Pause } from '../background/pause.js';
import type { World } from '../ports/world.js';
import type { LeaderSelection } from '../quorum/eligibility/leader-selection.js';
import type { WritesInFlight } from '../quorum/writes-in-flight.js';

const POLL_MS = 5;
/** For each of the two steps. */
const WAIT_MS_MAX = 1_000;

/**
 * Hands over this node's keys, so that no job is cut off and has to be recovered. Then waits until all replicas, not
 * only W, have answered its writes. A write that is cut off leaves no hint, so the next start would have to scan its
 * partition to find it.
 */
export async function drain(
  { clock, timers }: Pick<World, 'clock' | 'timers'>,
  leaders: Pick<LeaderSelection, 'resign'>,
  writes: Pick<WritesInFlight, 'bytes'>,
): Promise<void> {
  await withTimeout(timers, WAIT_MS_MAX, leaders.resign());
  const pause = new Pause(timers);
  const endUs = clock.monotonicUs() + WAIT_MS_MAX * 1000;
  while (writes.bytes > 0 && clock.monotonicUs() < endUs) await pause.sleep(POLL_MS);
}
