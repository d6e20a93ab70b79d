/** Commands that take something from their keys, if there is anything. */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { Address } from '../../cluster/ring/address.js';
import type { ReplySlot } from '../net/reply-line.js';
import type { Server } from '../server.js';
import { type Call, refuse } from './command.js';
import { refusesFailure } from './errors.js';
import type { ErrorText } from './on-key.js';
import { runSteps, type Steps } from './steps.js';

/** The whole reply. Undefined: there was nothing to take. */
export type Attempted = Buffer | undefined | ErrorText | Failure;

export interface Attempt {
  /** All keys, in their order. */
  readonly addresses: readonly Address[];
  /** `isWaiting`: the command has waited for its keys. If one is of another type, that counts as missing. */
  readonly steps: (within: Keys, isWaiting: boolean) => Steps<Attempted>;
  /** Gives back what it has taken, because the client has gone. Undefined: what it takes is not lost. */
  readonly putBack?: (keys: Keys) => void;
  /** Its keys need not be read as one step, nor is anything lost if nobody hears of the answer. */
  readonly isApart?: boolean;
  /** If there was nothing: after how many ms there may be something even if nobody writes the keys. Infinite: never. */
  readonly againMs?: () => number;
}

/** Runs it as one step, and answers. `answerNothing` writes the reply if there was nothing. */
export function attemptOnce(
  { server, slot, connection }: Call,
  attempt: Attempt,
  answerNothing: (out: ReplySlot['out']) => void,
): void {
  const { session } = connection;
  const done = (result: Attempted): void => {
    if (result === undefined) {
      answerNothing(slot.out);
      slot.complete();
    } else {
      answerAttempt(server, slot, result);
    }
  };
  const isOne = attempt.addresses.length === 1;
  if (isOne || attempt.isApart) runSteps(attempt.steps(session, false), done);
  else attemptInTurn(session, attempt, { isWaiting: false, isWanted: () => true }, done);
}

/**
 * Runs it as a transaction, also on one key. So it is known what was taken, whichever node dies meanwhile. If it is not wanted any
 * more just before it takes effect, it takes nothing.
 */
export function attemptInTurn(
  session: Keys,
  { addresses, steps, isApart = false }: Attempt,
  { isWaiting, isWanted }: { readonly isWaiting: boolean; readonly isWanted: () => boolean },
  done: (result: Attempted) => void,
): void {
  if (isApart) {
    runSteps(steps(session, isWaiting), done);
    return;
  }
  let result: Attempted;
  session.transact(
    addresses.map((address) => ({ address, reads: true })),
    (within, end) => {
      const undo = within.savepoint();
      runSteps(steps(within, isWaiting), (last) => {
        const isLate = undo !== undefined && !isWanted();
        // What has failed on the way takes nothing either.
        if (isLate || (last !== undefined && 'code' in last)) undo?.();
        result = isLate ? undefined : last;
        end();
      });
    },
    (failure) => done(failure ?? result),
  );
}

export function answerAttempt(server: Server, slot: ReplySlot, result: Exclude<Attempted, undefined>): void {
  if (Buffer.isBuffer(result)) {
    slot.out.raw(result);
    slot.complete();
  } else if ('error' in result) {
    refuse(server, slot, result.error, 'latin1');
  } else {
    refusesFailure(server, slot, result);
  }
}
