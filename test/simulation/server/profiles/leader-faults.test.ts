import test from 'ava';
import { sampledVariants } from '../../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../../fixtures/test-timeout.js';
import { FAULT_CASES, runFaultCase } from './leader-faults.js';

for (const [when, faultCase] of sampledVariants(Object.entries(FAULT_CASES), 12)) {
  test.serial(`updates of a key are serialized ${when}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    t.deepEqual(await runFaultCase(faultCase, 1), []);
  });
}
