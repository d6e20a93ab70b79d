/** A single non-blocking attempt of a command that pops or reads from its keys if data is available. */

import type { PopTurn } from '../../../cluster/collections/pop-turn.js';
import type { Keys, TransactionBody } from '../../../cluster/executor/keys.js';
import { toRead } from '../../../cluster/executor/locked-key.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import { NOT_NEXT } from '../../datatypes/key-type.js';
import { type Call, finish } from '../command.js';
import { asCommandError, CommandError } from '../command-error.js';
import { errorOf } from '../errors.js';
import { transactCommand } from '../forwarding/forwarded-job.js';
import { type Program, runProgram } from '../program.js';
import { encoded, type Reply } from '../reply.js';

/** The encoded reply, an error, or undefined if no data was available. */
export type AttemptResult = Buffer | undefined | CommandError;

/** Returns the turn with which a blocking command pops from a key, or undefined if it may pop freely. */
export type TurnAt = (address: Address) => PopTurn | undefined;

export interface Attempt {
  /** The command's keys, in argument order. */
  readonly addresses: readonly Address[];
  /** The keys that supply data, if the command also has others. */
  readonly sources?: readonly Address[];
  /** `isWaiting` is true if the command has already blocked. A key of the wrong type then counts as missing. */
  readonly run: (within: Keys, isWaiting: boolean, turnAt?: TurnAt) => ReturnType<Program<Buffer | undefined>>;
  /** Restores the popped elements if the client has disconnected. Omitted if an undelivered reply loses no data. */
  readonly putBack?: (keys: Keys) => void;
  /** True if no transaction is needed: the attempt is read-only, or is a single command whose reply cannot be lost. */
  readonly skipsTransaction?: boolean;
  /**
   * After an empty attempt, returns the time until data may become available without any write, or Infinity if it never
   * will.
   */
  readonly retryAfterMs?: () => number;
}

/** Runs the attempt and replies, with `emptyReply` if no data was available. */
export function attemptOnce(call: Call, attempt: Attempt, emptyReply: Reply): void {
  const { keys } = call.job;
  const done = (result: AttemptResult): void => finish(call, result === undefined ? emptyReply : replyOf(result));
  if (attempt.addresses.length === 1) runProgram(keys, () => attempt.run(keys, false), done);
  else attemptInTransaction(keys, attempt, { isWaiting: false, isWanted: () => true, call }, done);
}

/**
 * Runs the attempt in a transaction, even for a single key, so that its outcome is known if a node dies. Rolls back if
 * `isWanted` returns false just before the commit. With `call`, the whole command may run at the leader instead.
 */
export function attemptInTransaction(
  session: Keys,
  { addresses, run, skipsTransaction = false }: Attempt,
  {
    isWaiting,
    isWanted,
    call,
    turnAt,
  }: { readonly isWaiting: boolean; readonly isWanted: () => boolean; readonly call?: Call; readonly turnAt?: TurnAt },
  done: (result: AttemptResult) => void,
): void {
  const program: Program<Buffer | undefined> = (keys) => run(keys, isWaiting, turnAt);
  let result: AttemptResult;
  const runLocked: TransactionBody = (within, end) => {
    const rollback = within.savepoint();
    runProgram(within, program, (last) => {
      const isCancelled = rollback !== undefined && !isWanted();
      // Also roll back an attempt that failed halfway.
      if (isCancelled || last instanceof CommandError) rollback?.();
      result = isCancelled ? undefined : last;
      end();
    });
  };
  const ended = (failure: Failure | undefined): void => done(failure ? errorOf(failure) : result);
  if (skipsTransaction) runProgram(session, program, done);
  else if (call === undefined) session.transact(addresses.map(toRead), runLocked, ended);
  else transactCommand(call, addresses.map(toRead), runLocked, ended);
}

export function replyOf(result: Buffer | CommandError): Reply | CommandError {
  return result instanceof CommandError ? result : encoded(result);
}

export function isNotNext(result: unknown): boolean {
  return result instanceof CommandError && result.text === NOT_NEXT;
}

/** Rethrows the error, unless the command was blocked and the key now has the wrong type. */
export function ignoreIfWaiting(thrown: unknown, isWaiting: boolean): undefined {
  if (!isWaiting || isNotNext(thrown) || asCommandError(thrown).failure !== undefined) throw thrown;
}
