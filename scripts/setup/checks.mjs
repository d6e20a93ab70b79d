/** `npm run check`: runs the static checks for types, lint and format, and dead code. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { PAGE, ROOT, runHere } from './setup.mjs';

const CHECKS = [
  { name: 'types', tool: 'typescript/bin/tsc', args: ['--noEmit', '--incremental', 'false'] },
  { name: 'types of the console', tool: 'typescript/bin/tsc', args: ['--project', PAGE] },
  { name: 'lint and format', tool: '@biomejs/biome/bin/biome', args: ['check', '--error-on-warnings'] },
  { name: 'dead code', tool: 'knip/bin/knip.js', args: [] },
];

/** Runs every check, even if one fails. Returns the names of the failed checks. */
export function runChecks() {
  const failed = [];
  for (const { name, tool, args } of CHECKS) {
    console.log(`Checking ${name} …`);
    if (runHere(process.execPath, [join(ROOT, 'node_modules', tool), ...args]) !== 0) failed.push(name);
  }
  return failed;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const failed = runChecks();
  if (failed.length > 0) console.error(`Failed: ${failed.join(', ')}.`);
  process.exitCode = failed.length === 0 ? 0 : 1;
}
