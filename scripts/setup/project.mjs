/**
 * The paths and the error handling that all setup scripts share. These scripts are plain JavaScript and import no
 * package at load time, because they run before anything is installed or compiled.
 */
import { spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = join(dirname(fileURLToPath(import.meta.url)), '..', '..');
export const DIST = join(ROOT, 'dist');
export const COMPILER = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');

/** A setup step failed. The message names the step and the remedy. */
export class SetupError extends Error {}

/**
 * Runs a program with inherited stdio, by default in the project root. Returns its exit code, or 1 if a signal killed
 * it.
 */
export function runHere(program, args, env = process.env, cwd = ROOT) {
  const { status, error } = spawnSync(program, args, { cwd, stdio: 'inherit', env });
  if (error) throw new SetupError(`${program} could not be started: ${error.message}`);
  return status ?? 1;
}

/** Runs a script's main function. On a setup error, prints just the message and sets exit code 1. */
export async function runScript(main) {
  try {
    await main();
  } catch (error) {
    const hasNodeEnded = error?.name === 'NodeEnded';
    if (!(error instanceof SetupError || hasNodeEnded)) throw error;
    console.error(error.message);
    process.exitCode = 1;
    // Exit explicitly, because servers that are still running would keep this process alive.
    if (hasNodeEnded) process.exit();
  }
}
