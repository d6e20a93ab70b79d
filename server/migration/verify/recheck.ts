/** Distinguishes a persistent difference from a key that changed or expired during the comparison. */

import type { Difference } from '../../types/comparison/difference.js';
import { UnreadableKey } from '../../types/comparison/key-reader.js';
import { CHECKS_MAX } from './limits.js';

/** The result of one check, or undefined if the sides are equal. */
export type Observation = Difference | UnreadableKey | undefined;

export interface Finding {
  /** `unverified`: neither equality nor a lasting difference could be shown. */
  readonly verdict: 'different' | 'unverified';
  readonly reason: string;
}

/**
 * Checks again until the sides are equal (undefined), or two checks in a row find the same difference.
 * @param checkLater waits, and then compares again
 */
export async function recheck(
  first: Difference | UnreadableKey,
  checkLater: () => Promise<Observation>,
): Promise<Finding | undefined> {
  let last = first;
  for (let checks = 1; checks < CHECKS_MAX; checks++) {
    const next = await checkLater();
    if (next === undefined) return undefined;
    if (!(next instanceof UnreadableKey || last instanceof UnreadableKey) && evidenceOf(next) === evidenceOf(last)) {
      return { verdict: 'different', reason: next.reason };
    }
    last = next;
  }
  const reason = last instanceof UnreadableKey ? last.message : `it keeps changing (last seen: ${last.reason})`;
  return { verdict: 'unverified', reason };
}

function evidenceOf({ evidence, reason }: Difference): string {
  return evidence ?? reason;
}
