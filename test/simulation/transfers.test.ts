import test, { type ExecutionContext } from 'ava';
import { Grants } from '../../cluster/compat/grants.js';
import { Assumptions } from '../../cluster/executor/assumptions.js';
import { LockTable } from '../../cluster/executor/lock-table.js';
import { byMode, sampledVariants } from '../run-mode.js';
import { breaks } from './breaks.js';
import { BUSY_MS } from './busy.js';
import { SCENES, simulateTransfers, type TransfersOptions } from './transfers.js';

type Scene = Omit<TransfersOptions, 'seed' | 'durationMs'>;

const FIRST_SEED = 9_000;
const SEEDS = byMode(1, 2);
const DURATION_MS = 3_000;
/** One that is known to show what few others do. */
const SHOWS_PARTS = 9_026;
/** Until a broken node is found out. */
const BROKEN_SEEDS_MAX = 60;
/** Who did not see another transaction writes over it. */
const LOST = /^(wrong order|lost)/;

for (const [title, scene] of sampledVariants(Object.entries(SCENES), 2)) {
  test.serial(title, async (t) => {
    t.timeout(BUSY_MS);
    let sum = 0;
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const { violations, acknowledged } = await simulateTransfers({ seed, durationMs: DURATION_MS, ...scene });
      t.deepEqual(violations, [], `seed ${seed}`);
      sum += acknowledged;
    }
    t.true(sum > 25 * SEEDS);
  });
}

/** Replaces a method on all nodes while seeds are run, until one shows a violation of the kind `expected`. */
async function findsBroken<K extends PropertyKey, T extends Record<K, unknown>>(
  t: ExecutionContext,
  prototype: T,
  name: K,
  broken: T[K],
  scene: Scene,
  expected: RegExp,
  firstSeed = FIRST_SEED,
): Promise<void> {
  t.timeout(BUSY_MS);
  breaks(t, prototype, name, broken);
  for (let seed = firstSeed; seed < firstSeed + BROKEN_SEEDS_MAX; seed++) {
    const { violations } = await simulateTransfers({ seed, durationMs: DURATION_MS, ...scene });
    const found = violations.find((violation) => expected.test(violation));
    if (found === undefined) continue;
    t.log(`seed ${seed}: ${found}`);
    t.pass();
    return;
  }
  t.fail('no seed shows it');
}

test.serial('locks that exclude nobody are detected', async (t) => {
  breaks(t, LockTable.prototype, 'unlock', () => undefined);
  await findsBroken(t, LockTable.prototype, 'tryLock', () => true, { load: 'merged', troubles: ['pauses'] }, LOST);
});

test.serial('a leader that unlocks keys before the commit is detected', async (t) => {
  const { lock } = Grants.prototype;
  const tooEarly: Grants['lock'] = async function (this: Grants, kind, owner, id, wanted) {
    const granted = await lock.call(this, kind, owner, id, wanted);
    this.unlock(owner, id);
    return granted;
  };
  await findsBroken(t, Grants.prototype, 'lock', tooEarly, { load: 'appended', troubles: ['pauses'] }, LOST);
});

test.serial('a batch that does not check its assumptions is detected', async (t) => {
  const unchecked: Assumptions['confirm'] = function (this: Assumptions, { address }) {
    return this.assume(address);
  };
  const scene = { load: 'appended', troubles: ['pauses'], namesOneKey: true } as const;
  await findsBroken(t, Assumptions.prototype, 'confirm', unchecked, scene, LOST);
});

test.serial('leaders that keep only their own rows of a commit are detected', async (t) => {
  const { commit } = Grants.prototype;
  const onlyOwn: Grants['commit'] = function (this: Grants, owner, id, rows, own, done, durability) {
    commit.call(this, owner, id, durability === undefined ? rows.slice(0, own) : rows, own, done, durability);
  };
  const scene = { load: 'merged', troubles: ['kills'] } as const;
  await findsBroken(t, Grants.prototype, 'commit', onlyOwn, scene, /^in part/, SHOWS_PARTS);
});
