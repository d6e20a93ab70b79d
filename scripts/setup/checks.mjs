/** `npm run check`: runs the static checks for types, lint and format, dead code, and data types in shared code. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { PAGE } from './assets.mjs';
import { ensureInstalled } from './packages.mjs';
import { ROOT } from './project.mjs';

const TYPES = { name: 'types', tool: 'node_modules/typescript/bin/tsc', args: ['--noEmit', '--incremental', 'false'] };

/** The checks that a build does not make. */
export const CHECKS_AFTER_BUILD = [
  { name: 'types of the console', tool: 'node_modules/typescript/bin/tsc', args: ['--project', PAGE] },
  { name: 'lint and format', tool: 'node_modules/@biomejs/biome/bin/biome', args: ['check', '--error-on-warnings'] },
  { name: 'dead code', tool: 'node_modules/knip/bin/knip.js', args: [] },
  { name: 'data types in shared code', tool: 'scripts/setup/type-names.mjs', args: [] },
];

/** Runs the checks concurrently, because some use only one core. Returns the names of the failed checks. */
export async function runChecks(checks) {
  console.log(`Checking ${checks.map(({ name }) => name).join(', ')} …`);
  const results = await Promise.all(checks.map(passes));
  return checks.filter((_, index) => !results[index]).map(({ name }) => name);
}

/** Runs one check, and prints its output in one piece. */
function passes({ tool, args }) {
  const options = { cwd: ROOT, maxBuffer: Number.POSITIVE_INFINITY };
  return new Promise((resolve) => {
    execFile(process.execPath, [join(ROOT, tool), ...args], options, (error, output, errorOutput) => {
      process.stdout.write(output);
      process.stderr.write(errorOutput);
      resolve(error === null);
    });
  });
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  ensureInstalled();
  const failed = await runChecks([TYPES, ...CHECKS_AFTER_BUILD]);
  if (failed.length > 0) console.error(`Failed: ${failed.join(', ')}.`);
  process.exitCode = failed.length === 0 ? 0 : 1;
}
