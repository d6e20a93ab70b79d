import test from 'ava';
import { longTest } from '../long-test.js';
import { byMode, sampledVariants } from '../run-mode.js';
import { ALL_EVENTS, type ClusterEvent, NO_CRASH_EVENTS } from './leader-events.js';
import { simulateLeaders } from './leaders.js';
import { TEST_TIMEOUT_MS } from './test-timeout.js';

const FIRST_SEED = 1;
const SEEDS = byMode(1, 2);
const DURATION_MS = 4_000;

const SCENARIOS: Readonly<Record<string, readonly ClusterEvent[]>> = {
  'nodes join': ['join'],
  'nodes join, leave, stall and lose links': NO_CRASH_EVENTS,
  'nodes also lose their disks and all restart one by one': ALL_EVENTS,
};

for (const [what, eventKinds] of sampledVariants(Object.entries(SCENARIOS), 3)) {
  test.serial(`transfers, appends, increments and locks are serialized while ${what}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const { violations, done } = await simulateLeaders({ seed, durationMs: DURATION_MS, eventKinds });
      t.deepEqual(violations, [], `seed ${seed}`);
      t.true(done > 100);
    }
  });
}

/** Seeds that once lost an acknowledged append. */
const REGRESSIONS = {
  'a node becomes eligible although its fallback never had a link to it': { seed: 150, durationMs: 6_000 },
  'a node becomes eligible while its links are on probation, and is revoked again immediately': {
    seed: 186,
    durationMs: 3_000,
  },
};

const REGRESSION_OPTIONS = { eventKinds: ALL_EVENTS.filter((kind) => kind !== 'restart'), transfer: false };

for (const [what, options] of Object.entries(REGRESSIONS)) {
  longTest(`no write is lost when ${what}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    t.deepEqual((await simulateLeaders({ ...options, ...REGRESSION_OPTIONS })).violations, []);
  });
}

longTest(
  'no write is lost when a joining node takes over keys from a leader that it cannot reach directly',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    t.deepEqual((await simulateLeaders({ seed: 29_576, durationMs: 4_000 })).violations, []);
  },
);
