import test from 'ava';
import { BUSY_MS } from './busy.js';
import { STRICT_STORIES } from './strict-stories.js';

for (const [name, { run, told }] of Object.entries(STRICT_STORIES)) {
  test.serial(name, async (t) => {
    t.timeout(BUSY_MS);
    t.deepEqual<unknown, unknown>(await run(), told);
  });
}
