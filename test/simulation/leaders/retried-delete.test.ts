/** Tests a `DEL` that is sent again because its first attempt was lost, and no receipt can tell (W = 1). */
import test from 'ava';
import { REFUSED, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';

test('a repeated DEL is not acknowledged while a newer version of the set keeps its old members', async (t) => {
  const scenario = await Scenario.begin([{ ...ROW, n: 2, r: 1, w: 1 }], 3);
  await scenario.advance(2_000);
  const [key, leader, origin] = scenario.key();
  await scenario.run(leader, 'SADD', key, 'old');
  await scenario.advance(100);
  scenario.cut(leader, origin);
  const deleted = scenario.tryRun(origin, 'DEL', key);
  const added = scenario.sleep(200).then(() => scenario.command(leader, 'SADD', key, 'new'));
  const reply = await deleted;
  await added;
  const hasOld = (await scenario.run(leader, 'SISMEMBER', key, 'old')) === ':1';
  t.true(reply === REFUSED || !hasOld, reply);
});
