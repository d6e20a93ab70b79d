import type { Failure } from '../../cluster/failure.js';
import { mayHaveWritten, tooFewRead } from '../../cluster/quorum/outcome.js';
import type { ReplySlot } from '../net/connection/reply-line.js';
import { type Call, finish, refuse } from './command.js';
import { CommandError, caught } from './command-error.js';
import { OK, type Reply, respond } from './reply.js';
import type { Server } from './server.js';

/**
 * The error that a client gets for a failure of the cluster. It always has the counts of replicas. Client libraries send a command again after
 * `NOREPLICAS`, `CLUSTERDOWN` and `TRYAGAIN`, so these are only said of what has written nothing.
 */
export function failureText(failure: Failure): string {
  const isInDoubt = mayHaveWritten(failure);
  switch (failure.code) {
    case 'WriteQuorumNotMet':
      return isInDoubt
        ? `INDOUBT ${failure.answered} of ${failure.needed} required replicas acknowledged the write; it may still persist`
        : `NOREPLICAS ${failure.answered} of ${failure.needed} required replicas can be reached; nothing was written`;
    case 'ReadQuorumNotMet':
      return `CLUSTERDOWN ${tooFewRead(failure)}`;
    case 'StoreFailed':
      return `IOERR the store of this node failed: ${failure.reason}; ${isInDoubt ? 'a write may still persist' : 'nothing was written'}`;
    case 'OutcomeUnknown':
      return `INDOUBT ${failure.reason}; a write may still persist`;
    case 'Refused':
      return `ERR ${failure.reason}; nothing was written`;
    case 'NotApplicable':
      return failure.reason.startsWith('WRONGTYPE') ? failure.reason : `ERR ${failure.reason}`;
    case 'Unavailable':
      return `CLUSTERDOWN ${failure.reason}; nothing was written`;
    case 'Overloaded':
      return `TRYAGAIN ${failure.reason}; nothing was written`;
  }
}

/** Answers with the error of `failure`, if there is one, and then returns true. */
export function refusesFailure(server: Server, slot: ReplySlot, failure: Failure | undefined): boolean {
  if (failure === undefined) return false;
  refuse(server, slot, failureText(failure));
  return true;
}

export function errorOf(failure: Failure): CommandError {
  return new CommandError(failureText(failure), 'utf8', failure);
}

/** For callbacks. Answers with the failure if there is one, and otherwise with what `reply` returns or throws. */
export function respondWith(call: Call, failure: Failure | undefined, reply: () => Reply): void {
  finish(call, failure === undefined ? caught(reply) : errorOf(failure));
}

/** Answers once all nodes that can be reached were told of a change. The client's later requests wait for that. */
export function answerOnceTold(call: Call, told: Promise<Failure | undefined> | undefined, reply: Reply = OK): void {
  const { connection, slot } = call;
  if (told === undefined) respond(slot, reply);
  else connection.requests.runAlone(slot, () => void told.then((failure) => respondWith(call, failure, () => reply)));
}
