import test from 'ava';
import { possibleHolders } from '../../cluster/collections/missed-rows.js';
import type { ReadDependencies } from '../../cluster/quorum/dependencies.js';
import { DB } from './row-name.js';
import { put, Scenario } from './scenario.js';
import { ROW } from './small-cluster.js';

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
