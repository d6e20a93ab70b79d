import test, { type ExecutionContext } from 'ava';
import { byMode, sampledVariants } from '../run-mode.js';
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
  const whole = prototype[name];
  prototype[name] = broken;
  t.teardown(() => {
    prototype[name] = whole;
  });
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

test.serial('keys that have no line are found out', async (t) => {
  const enter: KeyLines['enter'] = (_key, change) => change.begin();
  await findsBroken(t, KeyLines.prototype, 'enter', enter, { load: 'merged', troubles: ['pauses'] }, LOST);
});

test.serial('a lead that gives keys to others too early is found out', async (t) => {
  const { take } = TakenKeys.prototype;
  const tooEarly: TakenKeys['take'] = function (this: TakenKeys, owner, id, wanted, done) {
    take.call(this, owner, id, wanted, (failure, taken) => {
      done(failure, taken);
      this.letGo(owner, id);
    });
  };
  await findsBroken(t, TakenKeys.prototype, 'take', tooEarly, { load: 'appended', troubles: ['pauses'] }, LOST);
});

test.serial('a transaction that believes what it has assumed is found out', async (t) => {
  const { add } = ViewedKeys.prototype;
  const believing: ViewedKeys['add'] = function (this: ViewedKeys, { counter, keys }, lend) {
    const isLater = this.size > 0;
    const believed = keys.map((key) => (isLater ? (this.assume(key.address)?.taken ?? key) : key));
    return add.call(this, { counter, keys: believed }, lend);
  };
  const scene = { load: 'appended', troubles: ['pauses'], namesOneKey: true } as const;
  await findsBroken(t, ViewedKeys.prototype, 'add', believing, scene, LOST);
});

test.serial('a node that also runs what it has sent away is found out', async (t) => {
  const { send } = Sending.prototype;
  const twice: Sending['send'] = function (this: Sending, parcel) {
    const operations = parcel.operations.map((operation) => ({ ...operation, done: () => undefined }));
    return send.call(this, { ...parcel, operations }).then(() => false);
  };
  const scene = { load: 'appended', troubles: ['pauses'], arePortable: true } as const;
  await findsBroken(t, Sending.prototype, 'send', twice, scene, /^twice/);
});

test.serial('leads that know only of their own keys are found out', async (t) => {
  const { commit } = TakenKeys.prototype;
  const onlyOwn: TakenKeys['commit'] = function (this: TakenKeys, owner, id, changed, own, done) {
    commit.call(this, owner, id, changed.slice(0, own), own, done);
  };
  await findsBroken(
    t,
    TakenKeys.prototype,
    'commit',
    onlyOwn,
    { load: 'merged', troubles: ['kills'] },
    /^in part/,
    SHOWS_PARTS,
  );
});
