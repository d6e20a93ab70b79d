import { setImmediate as nextTick } from 'node:timers/promises';
import test from 'ava';
import { atEndOfTick } from '../../cluster/ports/node-timers.js';

test.serial('a commit, its journal write, the completion and the reply share one tick', async (t) => {
  const steps: string[] = [];
  const run = ([step, ...rest]: string[]) => {
    steps.push(step);
    if (rest.length > 0) atEndOfTick(() => run(rest), true);
  };
  atEndOfTick(() => run(['commit', 'journal', 'completion', 'reply']));
  await nextTick();
  t.deepEqual(steps, ['commit', 'journal', 'completion', 'reply']);
});

test.serial('work that keeps rescheduling itself yields to the event loop, and still ends', async (t) => {
  let runs = 0;
  const reschedule = () => {
    if (++runs < 100) atEndOfTick(reschedule, true);
  };
  reschedule();
  await nextTick();
  t.true(runs < 10);
  for (let ticks = 0; ticks < 100; ticks++) await nextTick();
  t.is(runs, 100);
});
