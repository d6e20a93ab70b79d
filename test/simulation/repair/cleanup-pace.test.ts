/**
 * Scripted scenarios: a client writes keys with a short TTL, far faster than the throttle's rate could clean them up.
 */
import assert from 'node:assert/strict';
import test from 'ava';
import { byMode } from '../../run-mode.js';
import { SmallCluster } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { Prng } from '../world/prng.js';
import { DB } from '../world/row-name.js';

const TIMES = { tombstoneGraceMs: 2_000, hintWindowMs: 1_000, clockDriftMaxMs: 500, skewMsMax: 0 };
const BACKGROUND = { targetMs: 0, rateMin: 1, rateMax: 1 };
const KEYS_PER_SECOND = 300;
const SECONDS = byMode(20, 120);
const TTL_MS = 1_000;
const STEPS_PER_SECOND = 5;

const SCENARIOS = [
  { name: 'spread over 256 partitions', prefix: '', delayUs: 50_000 },
  { name: 'in one partition, over slow links', prefix: '{tag}', delayUs: 200_000 },
];

for (const { name, prefix, delayUs } of SCENARIOS) {
  test.serial(`at the lowest background rate, three nodes keep pace with expiring keys ${name}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const small = new SmallCluster({ nodes: 3, random: new Prng(1), partitionCount: 256, times: TIMES, delayUs });
    const { machines, scheduler } = small;
    for (const machine of machines) machine.options = { ...machine.options, background: BACKGROUND };
    await small.open();
    const nodes = machines.map(({ node }) => node ?? assert.fail('a node is down'));
    const session = nodes[0].openSession();
    for (let step = 0; step < SECONDS * STEPS_PER_SECOND; step++) {
      const written = { tombstone: false, expiryMs: nodes[0].clock.nowMs() + TTL_MS, value: Buffer.from('x') };
      for (let n = 0; n < KEYS_PER_SECOND / STEPS_PER_SECOND; n++) {
        const address = session.addressOf(DB, Buffer.from(`${prefix}${step}:${n}`));
        session.put(address, undefined, written, undefined, () => undefined);
      }
      await scheduler.run(scheduler.nowUs + 1_000_000 / STEPS_PER_SECOND);
    }
    t.deepEqual(small.violations, []);
    for (const { counters, replica } of nodes) {
      const [expiryLag, reapingLag] = [replica.expiry.expired, counters.reaped_keys].map(
        (keys) => SECONDS - keys / KEYS_PER_SECOND,
      );
      t.true(expiryLag < 8, `the writes of ${expiryLag} s have not expired`);
      t.true(reapingLag < 11, `the writes of ${reapingLag} s are not reaped`);
    }
  });
}
