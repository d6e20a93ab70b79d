import { IS_LONG_RUN, SEED } from '../run-mode.js';
import { Prng } from '../simulation/world/prng.js';
import type { Case } from './case.js';

/**
 * Step budget for the main comparison of a case family. Only families generated from argument combinations exceed it.
 */
export const THOROUGH_STEPS = 400;
/** Step budget when a family is repeated in another setup. */
const REPEATED_STEPS = 15;

/** A sample of about `stepsMax` steps from the cases of a family. The long run gets all cases. */
export function sampledCases(cases: readonly Case[], stepsMax = REPEATED_STEPS): readonly Case[] {
  const steps = cases.flat().length;
  if (IS_LONG_RUN || steps <= stepsMax) return cases;
  const prng = new Prng(SEED);
  const left = [...cases];
  const count = Math.ceil((cases.length * stepsMax) / steps);
  return Array.from({ length: count }, () => left.splice(prng.below(left.length), 1)).flat();
}
