/** Runs the load generator in a child process, so that work in this process cannot delay its requests. */

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { ScriptError } from '../../harness/script.js';
import type { Report, Tally, Traffic } from './traffic.js';

const PROGRAM = fileURLToPath(new URL('./generator.js', import.meta.url));

/**
 * Resolves to the generator's results, or rejects with `ScriptError`. Calls `measuring` when the warm-up ends, and
 * measures at least until it resolves.
 */
export function generate(traffic: Traffic, measuring: () => unknown = () => undefined): Promise<Tally> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [PROGRAM, JSON.stringify(traffic)]);
    const kill = (): void => {
      child.kill('SIGKILL');
    };
    process.once('exit', kill);
    let tally: Tally | undefined;
    let errors = '';
    createInterface(child.stdout).on('line', (line) => {
      const report = JSON.parse(line) as Report;
      if (report.event === 'measuring') Promise.resolve(measuring()).then(() => child.stdin.end(), reject);
      else tally = report.tally;
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      errors += text;
    });
    child.on('error', reject);
    // If the generator has died, its error output says why.
    child.stdin.on('error', () => undefined);
    child.on('close', (code, signal) => {
      process.off('exit', kill);
      if (tally !== undefined && code === 0) resolve(tally);
      else reject(new ScriptError(errors.trim() || `the load generator ended with ${signal ?? `exit code ${code}`}`));
    });
  });
}
