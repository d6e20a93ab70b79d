import type { Failure } from '../../cluster/failure.js';

/** Errors shared by several commands. Clients match on Redis's exact wording. */
export const SYNTAX_ERROR = 'ERR syntax error';
export const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';
export const NO_SUCH_KEY = 'ERR no such key';
/** Sent to a client unblocked by `CLIENT UNBLOCK … ERROR`. */
export const UNBLOCKED = 'UNBLOCKED client unblocked via CLIENT UNBLOCK';

export function wrongArity(fullName: string): string {
  return `ERR wrong number of arguments for '${fullName}' command`;
}

/**
 * Thrown to end a command with an error reply. This is an expected outcome, so it does not extend `Error` and captures
 * no stack.
 */
export class CommandError {
  /**
   * See `refuse` for `text` and `encoding`. `failure` is set if the cause is a cluster failure rather than an invalid
   * request.
   */
  constructor(
    readonly text: string,
    readonly encoding: 'utf8' | 'latin1' = 'utf8',
    readonly failure: Failure | undefined = undefined,
  ) {}
}

/**
 * Ends the command with an error. A callback that runs after its handler has returned needs `respondWith` to catch it.
 */
export function fail(text: string, encoding?: 'utf8' | 'latin1'): never {
  throw new CommandError(text, encoding);
}

/** Narrows a caught value to `CommandError`. Anything else is a bug and is rethrown. */
export function asCommandError(thrown: unknown): CommandError {
  if (thrown instanceof CommandError) return thrown;
  throw thrown;
}

/** Returns the result of `run`, or the `CommandError` it throws, for commands that report errors later. */
export function caught<T>(run: () => T): T | CommandError {
  try {
    return run();
  } catch (thrown) {
    return asCommandError(thrown);
  }
}
