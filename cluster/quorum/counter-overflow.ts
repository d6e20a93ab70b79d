/** Rejects version counters that are too high to have come from a real clock. */

import { COUNTER_MAX } from '../versioning/hybrid-clock.js';
import type { ReadDependencies } from './dependencies.js';

const LOG_PERIOD_US = 10_000_000;

/**
 * HOT PATH. Whether to reject `counter` because it is too close to overflowing. Its object must be neither stored nor
 * returned. Rejections are counted, and logged at a limited rate. `source`: the sender.
 */
export function rejectsCounter(
  node: Pick<ReadDependencies, 'counters' | 'world'>,
  counter: number,
  source: string,
): boolean {
  if (counter <= COUNTER_MAX) return false;
  const { counters, world } = node;
  if (counters.recordDriftRefusal(world.clock.monotonicUs(), LOG_PERIOD_US)) {
    world.log.error({ source, counter }, 'rejected an object with an impossible timestamp');
  }
  return true;
}
