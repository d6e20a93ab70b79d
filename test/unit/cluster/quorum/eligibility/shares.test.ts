import test from 'ava';
import { SHARE, STALL_CHECK_MS } from '../../../../../cluster/quorum/eligibility/limits.js';
import { ShareRamp } from '../../../../../cluster/quorum/eligibility/shares.js';

/** Returns the time until a node has its full share, if it checks at this interval. */
function rampMs(intervalMs: number): number {
  const ramp = new ShareRamp(0);
  let nowMs = 0;
  while (ramp.share !== undefined) {
    nowMs += intervalMs;
    ramp.advance(nowMs, true);
  }
  return nowMs;
}

test('a share grows more slowly while the node lags, but still becomes full', (t) => {
  t.is(rampMs(STALL_CHECK_MS), SHARE.steps.length * SHARE.stepMs);
  t.is(rampMs(2 * STALL_CHECK_MS), SHARE.steps.length * SHARE.stepMsMax);
});
