/** The first step of a clean shutdown, while the links to the peers are still open. */

import { Pause } from '../background/pause.js';
import type { Timers } from '../ports/timers.js';
import type { WritesInFlight } from '../quorum/writes-in-flight.js';

const POLL_MS = 5;
const WAIT_MS_MAX = 1_000;

/**
 * Waits until all replicas, not only W, have answered this node's writes. A write that is cut off leaves no hint, so
 * the next start would have to scan its partition to find it.
 */
export async function drain(timers: Timers, writes: Pick<WritesInFlight, 'bytes'>): Promise<void> {
  const pause = new Pause(timers);
  for (let waitedMs = 0; writes.bytes > 0 && waitedMs < WAIT_MS_MAX; waitedMs += POLL_MS) await pause.sleep(POLL_MS);
}
