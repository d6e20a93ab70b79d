/** Python and Ruby libraries from Debian's packages, which `npm run test:system` installs. Each program checks its results and exits non-zero if one is wrong. */
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { byMode } from '../../run-mode.js';
import { runProgram } from '../processes.js';
import { cluster } from '../shared-cluster.js';

const PYTHON = '/usr/bin/python3';
const RUBY = '/usr/bin/ruby';

const LIBRARIES = [
  { language: PYTHON, program: 'python_lock.py' },
  { language: PYTHON, program: 'python_cluster.py' },
  { language: PYTHON, program: 'python_json.py' },
  { language: PYTHON, program: 'python_celery.py' },
  { language: PYTHON, program: 'python_rq.py' },
  { language: RUBY, program: 'sidekiq.rb' },
];

for (const { language, program } of byMode(LIBRARIES.slice(0, 3), LIBRARIES)) {
  test.serial(`${program} runs through two nodes`, async (t) => {
    const path = fileURLToPath(new URL(`../../../../test/integration/libraries/${program}`, import.meta.url));
    const { code, errorOutput } = await runProgram(language, [path, ...cluster.ports.slice(0, 2)]);
    t.is(code, 0, errorOutput);
  });
}
