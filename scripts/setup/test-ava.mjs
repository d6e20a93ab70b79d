/** Runs ava, and reads the results from its output. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { stripVTControlCharacters } from 'node:util';
import { ROOT } from './project.mjs';

const AVA = join(ROOT, 'node_modules/ava/entrypoints/cli.js');
/** A horizontal rule precedes ava's diagnostics and totals. */
const RULE = /^\s*─\s*$/;
/** The totals that mean a failure. */
const FAILURE_LINE =
  /^\s*(\d+) (?:tests? failed|hooks? failed|uncaught exceptions?|unhandled rejections?|tests? remained pending)\b/;
const TEST_PASSED = /^\s{2}[✔√] (?!\[)/;

/**
 * Passes ava's progress to `print`, line by line. Returns the lines of the passed tests, the number of failures and
 * their diagnostics. Finding no tests counts as a failure.
 */
export async function runAva(args, print = console.log) {
  const env = process.stdout.isTTY ? { ...process.env, FORCE_COLOR: '1' } : process.env;
  const child = spawn(process.execPath, [AVA, ...args], { cwd: ROOT, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const passed = [];
  const summary = [];
  let failed = 0;
  createInterface({ input: child.stdout }).on('line', (line) => {
    const text = stripVTControlCharacters(line);
    if (TEST_PASSED.test(text)) passed.push(text);
    if (summary.length === 0 && !RULE.test(text)) return print(line);
    summary.push(line);
    failed += Number(FAILURE_LINE.exec(text)?.[1] ?? 0);
  });
  const exitCode = await new Promise((resolve) => {
    child.on('error', () => resolve(1));
    child.on('close', (code) => resolve(code ?? 1));
  });
  if (exitCode !== 0 || passed.length === 0) failed = Math.max(1, failed);
  return { passed, failed, diagnostics: failed > 0 ? summary : [] };
}
