import test from 'ava';
import { STRICT_KEYS } from './strict.js';
import { strictScenario } from './strict-setup.js';

test.serial('strict keys get a new leader although W is more than the nodes that are left', async (t) => {
  const scenario = await strictScenario({ nodes: 3, rows: [{ ...STRICT_KEYS, r: 1, w: 3 }] });
  const [key, leader, second] = scenario.key();
  leader.crash('process');
  await scenario.advance(3_000);
  t.is(await scenario.run(second, 'SET', key, 'v'), '+OK');
});
