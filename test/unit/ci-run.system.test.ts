/** Runs `.ci/run` with a mock of npm. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';

const PASSES = 'echo 5 passed, 0 failed';
const FAILS = 'echo 3 passed, 2 failed; exit 1';

test('CI runs both suites, adds up their results, and counts a crash as a failure', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-ci-'));
  t.teardown(() => rmSync(dir, { recursive: true }));
  const run = (portable: string, system: string): unknown[] => {
    const npm = `#!/bin/sh\ncase $2 in test) ${portable} ;; test:system) ${system} ;; esac\n`;
    writeFileSync(join(dir, 'npm'), npm, { mode: 0o755 });
    const env = { PATH: `${dir}:${process.env.PATH}` };
    const { status, stdout } = spawnSync(join('.ci', 'run'), { env, encoding: 'utf8' });
    return [status, stdout.trim().split('\n').at(-1)];
  };
  t.deepEqual(run(PASSES, PASSES), [0, '10 passed, 0 failed']);
  t.deepEqual(run(FAILS, PASSES), [1, '8 passed, 2 failed']);
  t.deepEqual(run(PASSES, FAILS), [1, '8 passed, 2 failed']);
  t.deepEqual(run('echo no summary', PASSES), [1, '5 passed, 1 failed']);
  t.deepEqual(run(PASSES, `${PASSES}; exit 1`), [1, '10 passed, 1 failed']);
});
