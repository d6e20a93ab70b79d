/**
 * Python and Ruby libraries from Debian's packages, which `npm run test:system` installs. Each program checks its
 * results and exits non-zero if one is wrong.
 */

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { ownersOf } from '../../../scripts/harness/processes/key-owners.js';
import { byMode } from '../../run-mode.js';
import { runProgram } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { checkClusterClient } from './cluster-client-checks.js';

const PYTHON = '/usr/bin/python3';
const RUBY = '/usr/bin/ruby';

const LIBRARIES = [
  { language: PYTHON, program: 'python_lock.py' },
  { language: PYTHON, program: 'python_cluster.py' },
  { language: PYTHON, program: 'python_json.py' },
  { language: PYTHON, program: 'python_sketches.py' },
  { language: PYTHON, program: 'python_celery.py' },
  { language: PYTHON, program: 'python_rq.py' },
  { language: RUBY, program: 'sidekiq.rb' },
];

function pathOf(program: string): string {
  return fileURLToPath(new URL(`../../../../test/integration/libraries/${program}`, import.meta.url));
}

for (const { language, program } of byMode(LIBRARIES.slice(0, 4), LIBRARIES)) {
  test.serial(`${program} runs through two nodes`, async (t) => {
    const { code, errorOutput } = await runProgram(language, [pathOf(program), ...cluster.ports.slice(0, 2)]);
    t.is(code, 0, errorOutput);
  });
}

test.serial('redis-py: the cluster client scans, loads a function and outlives a node', async (t) => {
  // For `FCALL`, redis-py needs its default node: the master of slot 0, to which the empty key belongs.
  const [{ ports }] = await ownersOf(cluster.ports[0], ['']);
  await checkClusterClient(
    t,
    cluster,
    cluster.ports.indexOf(ports[1]),
    async ({ host, port }, { username, password }) => {
      const args = [pathOf('python_cluster_client.py'), host, `${port}`, username, password];
      const python = spawn(PYTHON, args, { stdio: ['pipe', 'pipe', 'ignore'] });
      const lines = createInterface(python.stdout)[Symbol.asyncIterator]();
      const ask = async (...request: string[]) => {
        python.stdin.write(`${JSON.stringify(request)}\n`);
        const { value, error } = JSON.parse((await lines.next()).value ?? '{"error": "the program has ended"}');
        if (error !== undefined) throw new Error(error);
        return value;
      };
      return {
        scan: () => ask('scan'),
        load: (library) => ask('load', library),
        call: (name, key) => ask('call', name, key),
        close: () => python.kill(),
      };
    },
  );
});
