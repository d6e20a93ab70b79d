/** Commands that take something from their keys, if there is anything. */
import type { Keys, RunWithin } from '../../cluster/executor/keys.js';
import { toRead } from '../../cluster/executor/locked-key.js';
import type { Address } from '../../cluster/ring/address.js';
import { type Call, finish } from './command.js';
import { asCommandError, CommandError } from './command-error.js';
import { errorOf } from './errors.js';
import { type Program, runProgram } from './program.js';
import { encoded, type Reply } from './reply.js';

/** The whole reply. Undefined: there was nothing to take. */
export type Attempted = Buffer | undefined | CommandError;

export interface Attempt {
  /** All keys, in their order. */
  readonly addresses: readonly Address[];
  /** `isWaiting`: the command has waited for its keys. If one is of another type, that counts as missing. */
  readonly run: (within: Keys, isWaiting: boolean) => ReturnType<Program<Buffer | undefined>>;
  /** Gives back what it has taken, because the client has gone. Undefined: what it takes is not lost. */
  readonly putBack?: (keys: Keys) => void;
  /** It needs no transaction: it only reads, or is one command whose reply cannot be lost. */
  readonly isApart?: boolean;
  /** If there was nothing: after how many ms there may be something even if nobody writes the keys. Infinite: never. */
  readonly againMs?: () => number;
}

/** Runs the attempt and replies. `emptyReply` is the reply if there was nothing to take. */
export function attemptOnce(call: Call, attempt: Attempt, emptyReply: Reply): void {
  const { session } = call.connection;
  const done = (result: Attempted): void => finish(call, result === undefined ? emptyReply : replyOf(result));
  if (attempt.addresses.length === 1) runProgram(session, (keys) => attempt.run(keys, false), done);
  else attemptInTurn(session, attempt, { isWaiting: false, isWanted: () => true }, done);
}

/**
 * Runs it as a transaction, also on one key. So it is known what was taken, whichever node dies meanwhile. If it is not wanted any
 * more just before it takes effect, it takes nothing.
 */
export function attemptInTurn(
  session: Keys,
  { addresses, run, isApart = false }: Attempt,
  { isWaiting, isWanted }: { readonly isWaiting: boolean; readonly isWanted: () => boolean },
  done: (result: Attempted) => void,
): void {
  const program: Program<Buffer | undefined> = (keys) => run(keys, isWaiting);
  let result: Attempted;
  const runLocked: RunWithin = (within, end) => {
    const rollback = within.savepoint();
    runProgram(within, program, (last) => {
      const isLate = rollback !== undefined && !isWanted();
      // An attempt that has failed halfway takes nothing either.
      if (isLate || last instanceof CommandError) rollback?.();
      result = isLate ? undefined : last;
      end();
    });
  };
  if (isApart) runProgram(session, program, done);
  else session.transact(addresses.map(toRead), runLocked, (failure) => done(failure ? errorOf(failure) : result));
}

export function replyOf(result: Buffer | CommandError): Reply | CommandError {
  return result instanceof CommandError ? result : encoded(result);
}

/** Throws the error again, unless the command has been waiting and the key now has another type. */
export function ignoreIfWaiting(thrown: unknown, isWaiting: boolean): undefined {
  if (!isWaiting || asCommandError(thrown).failure !== undefined) throw thrown;
}
