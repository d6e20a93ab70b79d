import test, { type ExecutionContext } from 'ava';
import { Assumptions } from '../../cluster/executor/assumptions.js';
import { LockTable } from '../../cluster/executor/lock-table.js';
import { Grants } from '../../cluster/remote-locks/grants.js';
import { longTest } from '../long-test.js';
import { byMode, sampledVariants } from '../run-mode.js';
import { stubMethod } from './stub-method.js';
import { TEST_TIMEOUT_MS } from './test-timeout.js';
import { simulateTransactions, type TransactionsOptions, VARIANTS } from './transactions.js';

type Variant = Omit<TransactionsOptions, 'seed' | 'durationMs'>;

const FIRST_SEED = 9_000;
const SEEDS = byMode(1, 2);
const DURATION_MS = 3_000;
/** The maximum number of seeds tried to detect a mutation. */
const MUTATION_SEEDS_MAX = 60;
/** Violations caused by a transaction overwriting another that it did not see. */
const LOST = /^(wrong order|lost)/;

for (const [title, variant] of sampledVariants(Object.entries(VARIANTS), 2)) {
  test.serial(title, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    let sum = 0;
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const { violations, acknowledged } = await simulateTransactions({ seed, durationMs: DURATION_MS, ...variant });
      t.deepEqual(violations, [], `seed ${seed}`);
      sum += acknowledged;
    }
    t.true(sum > 25 * SEEDS);
  });
}

/** Replaces a method on all nodes while seeds are run, until one shows a violation of the kind `expected`. */
async function detectsMutation<K extends PropertyKey, T extends Record<K, unknown>>(
  t: ExecutionContext,
  prototype: T,
  name: K,
  broken: T[K],
  variant: Variant,
  expected: RegExp,
): Promise<void> {
  t.timeout(TEST_TIMEOUT_MS);
  stubMethod(t, prototype, name, broken);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + MUTATION_SEEDS_MAX; seed++) {
    const { violations } = await simulateTransactions({ seed, durationMs: DURATION_MS, ...variant });
    const found = violations.find((violation) => expected.test(violation));
    if (found === undefined) continue;
    t.log(`seed ${seed}: ${found}`);
    t.pass();
    return;
  }
  t.fail('no seed detected the mutation');
}

longTest('locks without mutual exclusion are detected', async (t) => {
  stubMethod(t, LockTable.prototype, 'unlock', () => undefined);
  await detectsMutation(t, LockTable.prototype, 'tryLock', () => true, { load: 'merged', faults: ['pauses'] }, LOST);
});

longTest('a leader that unlocks keys before the commit is detected', async (t) => {
  const { lock } = Grants.prototype;
  const tooEarly: Grants['lock'] = async function (this: Grants, kind, owner, id, wanted, asked) {
    const granted = await lock.call(this, kind, owner, id, wanted, asked);
    this.unlock(owner, id);
    return granted;
  };
  await detectsMutation(t, Grants.prototype, 'lock', tooEarly, { load: 'appended', faults: ['pauses'] }, LOST);
});

longTest('a batch that does not check its assumptions is detected', async (t) => {
  const unchecked: Assumptions['confirm'] = function (this: Assumptions, { address }) {
    return this.assume(address);
  };
  const variant = { load: 'appended', faults: ['pauses'], namesOneKey: true } as const;
  await detectsMutation(t, Assumptions.prototype, 'confirm', unchecked, variant, LOST);
});
