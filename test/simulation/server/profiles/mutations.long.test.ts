/** Plants one bug at a time. `leader-mutations.long.test.ts` has those of leader selection. */
import test, { type ExecutionContext } from 'ava';
import { Growth } from '../../../../cluster/collections/growth.js';
import { Assumptions } from '../../../../cluster/executor/assumptions.js';
import { LockTable } from '../../../../cluster/executor/lock-table.js';
import { Grants } from '../../../../cluster/remote-locks/grants.js';
import { MUTATIONS as WITHOUT } from '../../commits/commit-mutations.js';
import { stubMethod } from '../../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../../fixtures/test-timeout.js';
import { PROFILES } from './profiles.js';

const SEEDS_MAX = 200;
/** A transaction has overwritten or missed another. */
const NOT_ISOLATED = /^(?:lost write|partial transaction|incompatible order|dependency cycle)/;

interface Mutation {
  readonly profile: keyof typeof PROFILES;
  readonly firstSeed: number;
  readonly expected: RegExp;
  plant(t: ExecutionContext): void;
}

function dropConvertedRows(t: ExecutionContext): void {
  const { grow } = Growth.prototype;
  stubMethod(t, Growth.prototype, 'grow', async function (this: Growth, ...args) {
    const grown = await grow.apply(this, args);
    return 'code' in grown ? grown : { ...grown, rows: [] };
  });
}

const MUTATIONS: Readonly<Record<string, Mutation>> = {
  'replicas that keep no receipts': {
    profile: 'once',
    firstSeed: 15,
    expected: /^applied twice/,
    plant: WITHOUT.receipts,
  },
  'replicas that do not check the versions of written keys': {
    profile: 'once',
    firstSeed: 15,
    expected: /^stale read/,
    plant: WITHOUT['the version check of written keys'],
  },
  'a leader that writes before its replicas': {
    profile: 'once',
    firstSeed: 17,
    expected: /^applied twice/,
    plant: WITHOUT['the leader writing last'],
  },
  'locks without mutual exclusion': {
    profile: 'transactions',
    firstSeed: 11,
    expected: NOT_ISOLATED,
    plant(t) {
      stubMethod(t, LockTable.prototype, 'unlock', () => undefined);
      stubMethod(t, LockTable.prototype, 'tryLock', () => true);
    },
  },
  'a leader that unlocks keys before the commit': {
    profile: 'transactions',
    firstSeed: 11,
    expected: NOT_ISOLATED,
    plant(t) {
      const { lock } = Grants.prototype;
      stubMethod(t, Grants.prototype, 'lock', async function (this: Grants, kind, owner, id, ...rest) {
        const granted = await lock.call(this, kind, owner, id, ...rest);
        this.unlock(owner, id);
        return granted;
      });
    },
  },
  'a batch that does not check its assumptions': {
    profile: 'transactions',
    firstSeed: 33,
    expected: NOT_ISOLATED,
    plant: (t) =>
      stubMethod(t, Assumptions.prototype, 'confirm', function (this: Assumptions, { address }) {
        return this.assume(address);
      }),
  },
  'a conversion that drops the old elements': {
    profile: 'collections',
    firstSeed: 1,
    expected: /^lost write/,
    plant: dropConvertedRows,
  },
  'a conversion that drops the old elements during a network partition': {
    profile: 'growth',
    firstSeed: 1,
    expected: /^wrong merge/,
    plant: dropConvertedRows,
  },
};

for (const [bug, { profile, firstSeed, expected, plant }] of Object.entries(MUTATIONS)) {
  test.serial(`the profile '${profile}' detects ${bug}`, async (t) => {
    plant(t);
    for (let seed = firstSeed; seed < firstSeed + SEEDS_MAX; seed++) {
      t.timeout(TEST_TIMEOUT_MS);
      const found = (await PROFILES[profile]({ seed })).violations.find((violation) => expected.test(violation));
      if (found === undefined) continue;
      t.log(`seed ${seed}: ${found.slice(0, 100)}`);
      t.pass();
      return;
    }
    t.fail(`${SEEDS_MAX} seeds did not expose the bug`);
  });
}
