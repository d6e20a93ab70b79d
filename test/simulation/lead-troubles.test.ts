import test from 'ava';
import { sampledVariants } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import { runTrouble, TROUBLES } from './lead-troubles.js';

for (const [when, trouble] of sampledVariants(Object.entries(TROUBLES), 4)) {
  test.serial(`changes of a key come one after the other, ${when}`, async (t) => {
    t.timeout(BUSY_MS);
    t.deepEqual(await runTrouble(trouble), []);
  });
}
