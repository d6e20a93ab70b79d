import type { Failure } from '../../cluster/failure.js';

/** Errors that several commands use. Clients look for these words of Redis. */
export const SYNTAX_ERROR = 'ERR syntax error';
export const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';
export const NO_SUCH_KEY = 'ERR no such key';
/** For a client whose wait `CLIENT UNBLOCK` has ended with ERROR. */
export const UNBLOCKED = 'UNBLOCKED client unblocked via CLIENT UNBLOCK';

/** The error for a wrong number of arguments. */
export function wrongArity(fullName: string): string {
  return `ERR wrong number of arguments for '${fullName}' command`;
}

/** Thrown to end a command with an error reply. It is an expected outcome, so it is no `Error` and captures no stack. */
export class CommandError {
  /** `text` and `encoding` are as for `refuse`. `failure` is set if the cluster has failed, rather than the request. */
  constructor(
    readonly text: string,
    readonly encoding: 'utf8' | 'latin1' = 'utf8',
    readonly failure: Failure | undefined = undefined,
  ) {}
}

/** Ends the command with an error. A callback that runs after its handler has returned needs `respondWith` to catch it. */
export function fail(text: string, encoding?: 'utf8' | 'latin1'): never {
  throw new CommandError(text, encoding);
}

/** For `catch` clauses. Anything else that was thrown is a bug, and is thrown again. */
export function asCommandError(thrown: unknown): CommandError {
  if (thrown instanceof CommandError) return thrown;
  throw thrown;
}

/** Returns the error that `run` throws, for commands that report it later. */
export function caught<T>(run: () => T): T | CommandError {
  try {
    return run();
  } catch (thrown) {
    return asCommandError(thrown);
  }
}
