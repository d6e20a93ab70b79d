/** Shared handling of `--help` and usage errors for scripts. */

/** Returned by an option parser when the user asked for help. */
export const HELP = '--help';

/**
 * Returns the parsed `options`. If they are `HELP` or an error message, prints `usage` and returns undefined instead.
 * An error message is printed first and sets the exit code to 1.
 */
export function orUsage<T extends object>(options: T | string, usage: string): T | undefined {
  if (typeof options === 'object') return options;
  if (options === HELP) {
    console.log(usage);
    return undefined;
  }
  console.error(`${options}\n\n${usage}`);
  process.exitCode = 1;
  return undefined;
}

/** Prints `usage` and ends the process, if the arguments ask for help. */
export async function exitIfHelp(usage: string): Promise<void> {
  if (!process.argv.includes(HELP)) return;
  await new Promise((flushed) => process.stdout.write(`${usage}\n`, flushed));
  process.exit();
}
