import test from 'ava';
import { possibleHolders } from '../../../cluster/collections/missed-rows.js';
import type { ReadDependencies } from '../../../cluster/quorum/dependencies.js';
import { put, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { DB } from '../world/row-name.js';

test('with W = 1, a returning primary asks the sender of a transaction for rows, wherever it is on the ring', async (t) => {
  const scenario = await Scenario.begin([{ ...ROW, n: 1, r: 1, w: 1 }], 5);
  const [key, primary] = scenario.key();
  const sender = scenario.small.cluster.primariesOf(key, 5)[4];
  const own = scenario.keyLedBy(sender);
  await scenario.advance(2_000);
  scenario.cutOff(primary);
  await scenario.advance(5_000);
  const request = scenario.transact(sender, [own, key], async (within) => {
    for (const each of [own, key]) put(within, each, 'v');
  });
  await scenario.until('the transaction ends', () => request.answer !== undefined);
  t.is(request.answer, 'done');
  t.true(scenario.holds(sender, key));
  scenario.heal();
  await scenario.advance(5_000);
  const { node } = primary;
  if (node === undefined) throw new Error('the primary is down');
  const address = node.openSession().addressOf(DB, Buffer.from(key));
  t.true(possibleHolders(node as unknown as ReadDependencies, address).some(({ id }) => id === sender.id));
});

test('a transaction is completed if its only witness stores a share and crashes before it answers', async (t) => {
  const scenario = await Scenario.begin([{ ...ROW, n: 1, r: 1, w: 1, sloppy: false, durability: 'log' }], 2);
  const [sender, witness] = scenario.machines;
  const names = Array.from({ length: 100 }, (_, at) => `k${at}`);
  const keys = [sender, witness].map(
    (machine) => names.filter((key) => scenario.small.cluster.primariesOf(key, 1)[0] === machine)[0],
  );
  await scenario.advance(2_000);
  scenario.transact(sender, keys, async (within) => {
    scenario.delay(witness, sender, 500);
    for (const key of keys) put(within, key, 'v');
  });
  await scenario.advance(100);
  t.deepEqual([scenario.holds(sender, keys[0]), scenario.holds(witness, keys[1])], [false, true]);
  // Lose the answer that is in flight.
  scenario.small.cluster.network.drop(witness.host, sender.host, 500_000);
  witness.crash('process');
  await scenario.advance(1_000);
  witness.start();
  await scenario.advance(10_000);
  for (const key of keys) t.deepEqual(await scenario.read(sender, key), ['v']);
});
