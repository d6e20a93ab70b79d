import test from 'ava';
import { byMode, sampledVariants } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import { ALL_HAPPENINGS, type Happening, NOBODY_DIES } from './lead-happenings.js';
import { simulateLeads } from './leads.js';

const FIRST_SEED = 1;
const SEEDS = byMode(1, 2);
const DURATION_MS = 4_000;

const SCENES: Readonly<Record<string, readonly Happening[]>> = {
  'nodes join': ['join'],
  'nodes join, leave, stand still and lose each other': NOBODY_DIES,
  'disks are emptied as well, and all nodes start one after the other': ALL_HAPPENINGS,
};

for (const [what, happenings] of sampledVariants(Object.entries(SCENES), 3)) {
  test.serial(`transfers, appends, increments and locks come one after the other while ${what}`, async (t) => {
    t.timeout(BUSY_MS);
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const { violations, done } = await simulateLeads({ seed, durationMs: DURATION_MS, happenings });
      t.deepEqual(violations, [], `seed ${seed}`);
      t.true(done > 100);
    }
  });
}

/** Seeds that have lost an acknowledged append, and when. */
const FOUND = {
  'a node comes in to which its stand-in has never had a link': { seed: 150, durationMs: 6_000 },
  'a node comes in while the links to it are on trial, and is out again at once': { seed: 186, durationMs: 3_000 },
};

const AS_FOUND = { happenings: ALL_HAPPENINGS.filter((kind) => kind !== 'restart'), transfer: false };

for (const [what, options] of Object.entries(FOUND)) {
  test.serial(`nothing is lost where ${what}`, async (t) => {
    t.timeout(BUSY_MS);
    t.deepEqual((await simulateLeads({ ...options, ...AS_FOUND })).violations, []);
  });
}

test.serial('nothing is lost where a node that joins takes keys from a lead that only others can reach', async (t) => {
  t.timeout(BUSY_MS);
  t.deepEqual((await simulateLeads({ seed: 29_576, durationMs: 4_000 })).violations, []);
});
