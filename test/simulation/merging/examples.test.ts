import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test from 'ava';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { EXAMPLES, runExamples } from './examples.js';
import { MUTATIONS } from './mutations.js';

const MUTATED = fileURLToPath(new URL('mutated-examples.js', import.meta.url));

for (const [name, setup] of Object.entries({
  'small collections': { smallElementsMax: 512 },
  'large collections': { smallElementsMax: 0 },
  'a clock that is 3 s ahead': { smallElementsMax: 1, skewMs: 3_000 },
  'a clock that is 3 s behind': { smallElementsMax: 1, skewMs: -3_000 },
})) {
  test.serial(`the examples of conflicts hold with ${name}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    t.deepEqual([...new Set(EXAMPLES.map(([rule]) => rule))], [...'123456']);
    t.deepEqual(await runExamples(setup), []);
  });
}

for (const [at, { rule, bug }] of MUTATIONS.entries()) {
  test.serial(`an example of rule ${rule} fails if ${bug}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const { stdout } = await promisify(execFile)(process.execPath, [MUTATED, `${at}`]);
    t.regex(stdout, new RegExp(`^${rule}: after`, 'm'));
  });
}
