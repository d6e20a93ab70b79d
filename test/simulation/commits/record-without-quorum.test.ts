/** Tests a decided record whose rows cannot reach W replicas, while their keys can still be read. */
import test from 'ava';
import { add, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';

const SETTLED_MS = 2_000;

test('a witness gives the rows of a crashed leader to the replicas that are up', async (t) => {
  const scenario = await Scenario.begin([{ ...ROW, n: 2, r: 1, w: 2, sloppy: false }], 3);
  await scenario.advance(SETTLED_MS);
  const [leader, witness, other] = scenario.machines;
  const candidates = Array.from({ length: 100 }, () => scenario.keyLedBy(leader));
  const keys = [witness, other].map(
    (machine) => candidates.filter((key) => scenario.primariesOf(key)[1] === machine)[0],
  );
  scenario.transact(leader, keys, (within) => {
    scenario.cut(leader, other);
    for (const key of keys) add(within, key, 1);
    return Promise.resolve();
  });
  await scenario.until('the witness to accept', () => scenario.holds(witness, keys[0]));
  t.false(scenario.holds(other, keys[1]));
  leader.crash('power');
  await scenario.advance(5 * SETTLED_MS);
  t.deepEqual([await scenario.read(witness, keys[0]), await scenario.read(witness, keys[1])], [['1'], ['1']]);
});
