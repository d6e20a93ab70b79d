import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { EXPERIMENTS } from '../../scripts/experiments/plan.js';
import { byMode } from '../run-mode.js';
import { LONG_TIMEOUTS_ENV } from './processes.js';

const PROGRAM = fileURLToPath(new URL('../../scripts/experiments/main.js', import.meta.url));

/**
 * Serial, because each experiment runs up to five nodes. They share one harness, so the short form runs only the
 * cheapest.
 */
for (const name of byMode<readonly string[]>(['table2'], EXPERIMENTS)) {
  test.serial(`npm run experiments -- ${name} writes a table and a chart`, (t) => {
    t.timeout(900_000);
    const out = mkdtempSync(join(tmpdir(), 'cartwheel-test-experiments-'));
    t.teardown(() => rmSync(out, { recursive: true, force: true }));
    const args = [PROGRAM, name, '--seconds', '0.5', '--rate', '60', '--out', out];
    const env = { ...process.env, ...(name !== 'frozen' && LONG_TIMEOUTS_ENV) };
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', env });
    t.is(status, 0, stderr);
    t.deepEqual(readdirSync(out).sort(), [`${name}.svg`, `${name}.txt`]);
    const table = readFileSync(join(out, `${name}.txt`), 'utf8');
    t.true(stdout.includes(table.trim()));
    t.false(/NaN|undefined|Infinity/.test(table), table);
    t.regex(readFileSync(join(out, `${name}.svg`), 'utf8'), /^<svg [\s\S]*<\/svg>\n$/);
  });
}
