/** Runs `.ci/run` with a mock of npm. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';

const PASSES = 'echo 5 passed, 0 failed';
const FAILS = 'echo 3 passed, 2 failed; exit 1';

/** `portable`, `system` and `extended` are shell commands that replace the suites. */
function runCi(
  t: ExecutionContext,
  portable: string,
  system: string,
  extended = PASSES,
): { status: number | null; lines: string[] } {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-ci-'));
  t.teardown(() => rmSync(dir, { recursive: true }));
  const npm = `#!/bin/sh\ncase $2 in test) ${portable} ;; test:extended) ${extended} ;; test:system) ${system} ;; esac\n`;
  writeFileSync(join(dir, 'npm'), npm, { mode: 0o755 });
  const env = { PATH: `${dir}:${process.env.PATH}` };
  const { status, stdout } = spawnSync(join('.ci', 'run'), { env, encoding: 'utf8' });
  return { status, lines: stdout.trim().split('\n') };
}

test('CI runs three suites, adds up their results, and counts a crash as a failure', (t) => {
  const run = (portable: string, system: string, extended?: string): unknown[] => {
    const { status, lines } = runCi(t, portable, system, extended);
    return [status, lines.at(-1)];
  };
  t.deepEqual(run(PASSES, PASSES), [0, '15 passed, 0 failed']);
  t.deepEqual(run(FAILS, PASSES), [1, '13 passed, 2 failed']);
  t.deepEqual(run(PASSES, FAILS), [1, '13 passed, 2 failed']);
  t.deepEqual(run(PASSES, PASSES, FAILS), [1, '13 passed, 2 failed']);
  t.deepEqual(run('echo no summary', PASSES), [1, '10 passed, 1 failed']);
  t.deepEqual(run(PASSES, `${PASSES}; exit 1`), [1, '15 passed, 1 failed']);
});

test('CI repeats the failures of all suites before its last line', (t) => {
  const portable = ['  ✘ [fail]: unit › one', '  Uncaught exception in dist/test/two.test.js'];
  const system = ['  ◌ system › timed out', '✘ The check of lint failed'];
  const suite = (lines: string[]): string => `printf '%s\\n' '  ✔ passes' '${lines.join("' '")}'; ${FAILS}`;
  t.deepEqual(runCi(t, suite(portable), suite(system)).lines.slice(-7), [
    'Failed in npm run test:',
    ...portable,
    'Failed in npm run test:system:',
    ...system,
    '11 passed, 4 failed',
  ]);
});

test('CI repeats the diagnostics of the first suite after the last', (t) => {
  const { lines } = runCi(t, `echo '  ─'; echo the reason; ${FAILS}`, PASSES);
  t.true(lines.lastIndexOf('the reason') > lines.indexOf('5 passed, 0 failed'));
});
