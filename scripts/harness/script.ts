/** What all measuring scripts share: help, error reports, progress messages and the exit. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { type Flags, flagsHelp, readFlags, text, UsageError, type Values } from './flags.js';
import { HELP } from './processes/command-line.js';
import { NodeEnded } from './processes/node-process.js';

/** A failure that its message explains without a stack trace. */
export class ScriptError extends Error {}

/** The exit code of a measurement that is complete and correct, but misses a target for speed or memory. */
export const EXIT_TARGET_MISSED = 2;

/** The path for `saveJson`. */
export const JSON_FLAG = text('FILE', 'also write the results to a file');

/** Runs with these arguments, and exits, which stops all servers. `heading` precedes the flags in the help text. */
export type Script = (heading: string, args: readonly string[]) => Promise<never>;

/** `run` may set `process.exitCode`. */
export function defineScript<F extends Flags>(flags: F, run: (values: Values<F>) => Promise<void>): Script {
  return async (heading, args) => {
    const usage = `${heading}\n${flagsHelp(flags)}`;
    try {
      const others = args.filter((arg) => arg !== HELP);
      const values = readFlags(flags, others);
      if (args.includes(HELP)) console.log(usage);
      else await run(values);
    } catch (error) {
      if (error instanceof UsageError) console.error(`${error.message}\n\n${usage}`);
      else console.error(error instanceof ScriptError || error instanceof NodeEnded ? error.message : error);
      process.exitCode = 1;
    }
    for (const stream of [process.stdout, process.stderr]) await new Promise((flushed) => stream.write('', flushed));
    return process.exit();
  };
}

export function progress(message: string): void {
  console.error(`… ${process.uptime().toFixed(0).padStart(4)} s  ${message}`);
}

/** Does nothing without a path. */
export function saveJson(path: string | undefined, results: unknown): void {
  if (path === undefined) return;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${JSON.stringify(results, undefined, 2)}\n`);
}
