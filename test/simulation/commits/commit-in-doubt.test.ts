import test from 'ava';
import { Tails } from '../../../cluster/quorum/batches/tails.js';
import { isCaughtUp } from '../checkers/leaks.js';
import { call } from '../fixtures/connection.js';
import { Scenario } from '../fixtures/scenario.js';
import { STRICT_ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

test.serial('with R = 1, a transaction is seen whole after its only witness has restarted', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([{ ...STRICT_ROW, n: 2, r: 1, w: 2 }], 2);
  const [sender, witness] = scenario.machines;
  await scenario.until('the nodes to catch up', () => scenario.machines.every(isCaughtUp));
  const names = Array.from({ length: 20 }, (_, at) => `key:${at}`);
  const keys = [sender, witness].map(
    (machine) => names.find((name) => scenario.small.cluster.primariesOf(name, 2)[0] === machine) ?? '',
  );
  const { add } = Tails.prototype;
  let isAccepted = false;
  stubMethod(t, Tails.prototype, 'add', function (this: Tails, ...args: Parameters<Tails['add']>) {
    if (!isAccepted) scenario.cut(sender, witness);
    isAccepted = true;
    return add.apply(this, args);
  });
  const write = scenario.transact(sender, keys, async (within) => {
    for (const key of keys) await call(within, 'set', key, 'new');
  });
  await scenario.advance(100);
  witness.crash('process');
  await scenario.advance(15_000);
  t.is(write.answer, 'OutcomeUnknown');
  scenario.heal();
  witness.start();
  await scenario.until('the witness to start', () => witness.node !== undefined);
  const seen = new Set<string>();
  for (let round = 0; round < 40; round++) {
    const values: string[] = [];
    const read = scenario.transact(sender, keys, async (within) => {
      for (const [at, key] of keys.entries()) values[at] = await call(within, 'get', key);
    });
    await scenario.until('the read', () => read.answer !== undefined);
    if (read.answer === 'done') seen.add(values.join());
    await scenario.advance(100);
  }
  t.true(seen.has('new,new'));
  t.deepEqual(
    [...seen].filter((pair) => new Set(pair.split(',')).size > 1),
    [],
  );
});
