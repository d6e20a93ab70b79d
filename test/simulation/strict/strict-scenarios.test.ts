import test from 'ava';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { STRICT_SCENARIOS } from './strict-scenarios.js';

for (const [name, { run, expected }] of Object.entries(STRICT_SCENARIOS)) {
  test.serial(name, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    t.deepEqual<unknown, unknown>(await run(), expected);
  });
}
