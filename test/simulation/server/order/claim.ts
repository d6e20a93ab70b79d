/** Leaders change on a healthy cluster too, when a node claims a key prefix. */
import assert from 'node:assert/strict';
import { LeaderSelection } from '../../../../cluster/quorum/eligibility/leader-selection.js';
import { leadersAt } from '../../checkers/leaks.js';
import type { Stage } from '../stage.js';

const DELAY_US_MAX = 40_000;

/**
 * A node claims a prefix of half of the keys and releases it, without the traffic that would normally make it do so.
 */
export async function claimPrefix(stage: Stage): Promise<void> {
  const leaders = leadersAt(stage.random.pick(stage.origins));
  assert(leaders instanceof LeaderSelection);
  for (const prefixes of [['group:'], []]) {
    await stage.sleep(stage.random.below(DELAY_US_MAX));
    if (leaders.mayClaim) leaders.setClaims(prefixes);
  }
}
