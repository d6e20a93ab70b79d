/** Counters that no clock can have issued. */

import { COUNTER_MAX } from '../versioning/hybrid-clock.js';
import type { ReadDependencies } from './dependencies.js';

const LOG_PERIOD_US = 10_000_000;

/**
 * HOT PATH. Whether to reject `counter` because it is too close to overflowing. Its object must be neither stored nor returned.
 * Rejections are counted, and logged at a limited rate. `source`: the sender.
 */
export function refusesTime(
  node: Pick<ReadDependencies, 'counters' | 'world'>,
  counter: number,
  source: string,
): boolean {
  if (counter <= COUNTER_MAX) return false;
  const { counters, world } = node;
  if (counters.refusedDrift(world.clock.monotonicUs(), LOG_PERIOD_US)) {
    world.log.error({ source, counter }, 'refused an object of an impossible time');
  }
  return true;
}
