/** For programs with command line options. */

/** The result of reading a command line that asks for help. */
export const HELP = '--help';

/**
 * Returns `wishes`, unless there is nothing to do but to show `usage`. That is if the user asked for it, or if `wishes`
 * is an error text. The text is then shown first, and the exit code is 1.
 */
export function orUsage<T extends object>(wishes: T | string, usage: string): T | undefined {
  if (typeof wishes === 'object') return wishes;
  if (wishes === HELP) {
    console.log(usage);
    return undefined;
  }
  console.error(`${wishes}\n\n${usage}`);
  process.exitCode = 1;
  return undefined;
}
