import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test from 'ava';

const SCRIPT = fileURLToPath(new URL('../../scripts/bench/main.js', import.meta.url));

test('npm run passes lists the source files that SET runs, and lists hash files only for HSET', async (t) => {
  t.timeout(180_000);
  const { stdout } = await promisify(execFile)(process.execPath, [SCRIPT, 'passes', '--files']);
  const [set, hset, sums] = stdout.split('\n\n');
  for (const files of [set, hset]) t.regex(files, /^cluster\/storage\/replica\/replica\.ts +\d+$/m);
  t.notRegex(set, /^server\/types\/hash\/commands\//m);
  t.regex(hset, /^server\/types\/hash\/commands\//m);
  t.regex(sums, /^SET, this tree( +\d+){4}$/m);
});
