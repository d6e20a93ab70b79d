import test from 'ava';
import { GROWTH_ROWS_PER_STEP } from '../../../../../cluster/collections/limits.js';
import { SweepPace } from '../../../../../cluster/repair/tombstones/sweep-pace.js';
import { ScriptedNode } from '../../../scripted-node.js';

test('a step covers more rows than were written during the last one, and one page once writes stop', async (t) => {
  const { world } = await ScriptedNode.open({ nodes: 1, keyspace: { n: 1, r: 1, w: 1 } });
  const elements = { writtenRows: 0 };
  const pace = new SweepPace({ admit: () => Promise.resolve(true) }, world.timers, elements);
  const step = (written: number): Promise<number> =>
    pace.run(1_000_000, (rows) => {
      elements.writtenRows += written;
      return Promise.resolve(rows);
    });
  t.is(await step(5_000), GROWTH_ROWS_PER_STEP);
  t.true((await step(0)) > 5_000);
  for (let left = 8; left > 0; left--) await step(0);
  t.is(await step(0), GROWTH_ROWS_PER_STEP);
});
