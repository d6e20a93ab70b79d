import type { ObjectBytes } from '../version/codec.js';
import { highestCounter } from '../version/encoded.js';
import type { ReadDependencies } from './dependencies.js';

/**
 * Whether the primaries may have deleted the key, and reaped its tombstone, since a fallback got this object. Passing it on would
 * resurrect the key. If they lack it for another reason, the orphan sweep finds out.
 */
export function mayBeReaped(
  node: Pick<ReadDependencies, 'hybridClock' | 'strayCopyMaxMs'>,
  copy: ObjectBytes,
): boolean {
  return node.hybridClock.ageMs(highestCounter(copy)) > node.strayCopyMaxMs;
}
