import test from 'ava';
import { byMode } from '../../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../../fixtures/test-timeout.js';
import { PROFILES } from './profiles.js';
import { FAULT_MIXES, TRANSACTION_SEEDS } from './repeated-faults.js';

const CASES: readonly (readonly [name: keyof typeof PROFILES, seeds: number, title: string])[] = [
  ['leads', byMode(1, 4), 'updates of a key are serialized while nodes join, leave and fail'],
  ['once', byMode(5, 60), 'commands take effect exactly once around faults'],
  ['transactions', byMode(3, TRANSACTION_SEEDS), 'transactions are atomic under repeated faults'],
  ['collections', byMode(1, FAULT_MIXES.length), 'collections lose no element under repeated faults'],
  ['growth', byMode(1, 6), 'collections of any size keep the writes of both sides of a network partition'],
];

for (const [name, seeds, title] of CASES) {
  test.serial(title, async (t) => {
    for (let seed = 1; seed <= seeds; seed++) {
      t.timeout(TEST_TIMEOUT_MS);
      const { violations } = await PROFILES[name]({ seed });
      t.deepEqual(violations, [], `replay: npm run simulate -- --only ${name} --seed ${seed} --minutes 0.07 --trace`);
    }
  });
}
