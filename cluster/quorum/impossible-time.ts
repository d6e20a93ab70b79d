/** Counters that no clock can have given out. */

import { COUNTER_MAX } from '../version/hybrid-clock.js';
import type { ReadDependencies } from './dependencies.js';

const LOG_PERIOD_US = 10_000_000;

/**
 * HOT PATH. Whether `counter` is to be refused: it leaves too little room to count on, and what it came with must neither be kept nor
 * answered. Refusals are counted, and logged now and then. `source`: who sent it.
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
