import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import test from 'ava';

const { scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as { scripts: Record<string, string> };
const WITHOUT_OPTIONS = ['docs'];

for (const [name, command] of Object.entries(scripts)) {
  // `run.mjs` would build first, so its scripts are started directly.
  const path = /run\.mjs (\S+)$/.exec(command)?.[1];
  const args = path === undefined ? /\S+\/test\.mjs.*/.exec(command)?.[0].split(' ') : [`dist/scripts/${path}.js`];
  if (args === undefined || WITHOUT_OPTIONS.includes(name)) continue;
  test.serial(`the script ${name} answers --help`, async (t) => {
    t.regex((await promisify(execFile)(process.execPath, [...args, '--help'])).stdout, /^Usage:/);
  });
}
