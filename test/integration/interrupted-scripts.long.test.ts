import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { waitUntil } from '../../scripts/harness/processes/wait.js';

const DEADLINE_MS = 180_000;

const CALLS: readonly (readonly [script: string, ...args: string[]])[] = [
  ['bench', 'background', '--quick'],
  ['bench', 'throughput', '--quick', '--only', 'single'],
  ['experiments', 'quorums'],
  ['bench', 'load', '--compare', '--quick'],
  ['bench', 'profile', '--quick', '--nodes', '1'],
];

/** Serial, because each script starts a cluster. */
for (const [script, ...args] of CALLS) {
  test.serial(`scripts/${script} ${args[0]} leaves no processes or directories behind on SIGINT`, async (t) => {
    t.timeout(4 * DEADLINE_MS);
    const dir = mkdtempSync(join(tmpdir(), 'cartwheel-test-'));
    t.teardown(() => rmSync(dir, { recursive: true, force: true }));
    const program = fileURLToPath(new URL(`../../scripts/${script}/main.js`, import.meta.url));
    const env = { ...process.env, TMPDIR: dir };
    const child = spawn(process.execPath, [program, ...args], { cwd: dir, env, stdio: 'ignore' });
    t.teardown(() => child.kill('SIGKILL'));
    const ended = new Promise<number | null>((resolve) => {
      child.once('exit', resolve);
    });
    await waitUntil('a node starts', DEADLINE_MS, () => processesIn(dir).length > 0 || 'no process');
    child.kill('SIGINT');
    t.is(await ended, 1);
    await waitUntil('all processes are gone', DEADLINE_MS, () => processesIn(dir).join() === '' || 'some run');
    t.deepEqual(
      readdirSync(dir).filter((name) => name.startsWith('cartwheel-')),
      [],
    );
  });
}

/** Returns the IDs of processes whose command line contains a path under the directory. */
function processesIn(dir: string): string[] {
  return readdirSync('/proc').filter((name) => /^\d+$/.test(name) && commandLineOf(name).includes(`${dir}/`));
}

function commandLineOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    // The process has already exited.
    return '';
  }
}
