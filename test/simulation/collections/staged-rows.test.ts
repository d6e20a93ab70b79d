/** Rows that wait for their header must survive the sweep, whichever node leads their key meanwhile. */
import test from 'ava';
import { RENEW_MS } from '../../../cluster/executor/limits.js';
import { ShareRamp } from '../../../cluster/quorum/eligibility/shares.js';
import { SWEEP_PERIOD_MS } from '../../../cluster/repair/tombstones/limits.js';
import { holdHeader } from '../fixtures/hold-header.js';
import { stubGetter } from '../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { begin } from '../leaders/leader-pipelines.js';

const MEMBERS = Array.from({ length: 1_500 }, (_, at) => `member${at}`);

test.serial('a long write keeps its elements when another node leads its key for a while', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, leadersAt } = await begin(t);
  const [key, leader, other] = scenario.key();
  // The nodes announce their views while they catch up, which would revoke the lock.
  await scenario.advance(SWEEP_PERIOD_MS);
  const hold = holdHeader(t, scenario);
  const request = scenario.command(leader, 'sadd', key, ...MEMBERS);
  await scenario.until('the rows', () => hold.isStaged);
  leadersAt(leader).setSlow(true);
  await scenario.until('the sweep', () => Boolean(other.node?.counters.coordinated_puts));
  // The leader takes back its whole share at once, because this small key is swept quickly.
  stubGetter(t, ShareRamp.prototype, 'share', undefined);
  leadersAt(leader).setSlow(false);
  leadersAt(leader).setClaims([]);
  await scenario.advance(RENEW_MS);
  hold.isHeld = false;
  await scenario.until('the reply', () => request.answer !== undefined);
  t.is(request.answer, `:${MEMBERS.length}`);
  for (const machine of scenario.machines) t.is(await scenario.run(machine, 'scard', key), `:${MEMBERS.length}`);
});
