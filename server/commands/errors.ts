import { type Failure, isConflict } from '../../cluster/failure.js';
import { mayHaveWritten, readQuorumMessage, writeQuorumCounts } from '../../cluster/quorum/outcome.js';
import type { ReplySlot } from '../net/connection/reply-queue.js';
import { type Call, finish, refuse } from './command.js';
import { CommandError, caught } from './command-error.js';
import { OK, type Reply, respond } from './reply.js';
import type { Server } from './server.js';

/**
 * Returns the client error for a cluster failure. Quorum errors include the replica counts. Client libraries retry
 * after `NOREPLICAS`, `CLUSTERDOWN` and `TRYAGAIN`, so these codes are used only if nothing was written.
 */
export function failureText(failure: Failure): string {
  if (isConflict(failure)) return failureText({ code: 'Overloaded', reason: failure.reason });
  const isInDoubt = mayHaveWritten(failure);
  switch (failure.code) {
    case 'WriteQuorumNotMet':
      return isInDoubt
        ? `INDOUBT ${writeQuorumCounts(failure)} acknowledged the write; it may still persist`
        : `NOREPLICAS ${writeQuorumCounts(failure)} can be reached; nothing was written`;
    case 'ReadQuorumNotMet':
      return `CLUSTERDOWN ${readQuorumMessage(failure)}`;
    case 'StoreFailed':
      return `IOERR the store of this node failed: ${failure.reason}; ${isInDoubt ? 'a write may still persist' : 'nothing was written'}`;
    case 'OutcomeUnknown':
      return `INDOUBT ${failure.reason}; a write may still persist`;
    case 'Refused':
      return `ERR ${failure.reason}; nothing was written`;
    case 'NotApplicable':
      return /^(?:WRONGTYPE|READONLY)/.test(failure.reason) ? failure.reason : `ERR ${failure.reason}`;
    case 'Unavailable':
      return `CLUSTERDOWN ${failure.reason}; nothing was written`;
    case 'Overloaded':
      return `TRYAGAIN ${failure.reason}; nothing was written`;
  }
}

/** If `failure` is set, replies with its error and returns true. */
export function replyIfFailed(server: Server, slot: ReplySlot, failure: Failure | undefined): boolean {
  if (failure === undefined) return false;
  refuse(server, slot, failureText(failure));
  return true;
}

export function errorOf(failure: Failure): CommandError {
  return new CommandError(failureText(failure), 'utf8', failure);
}

/**
 * For use in callbacks. Replies with the failure if there is one, and otherwise with what `reply` returns or throws.
 */
export function respondWith(call: Call, failure: Failure | undefined, reply: () => Reply): void {
  finish(call, failure === undefined ? caught(reply) : errorOf(failure));
}

/** Replies once a change has been propagated to all reachable nodes. The client's later requests wait until then. */
export function replyAfterBroadcast(
  call: Call,
  broadcast: Promise<Failure | undefined> | undefined,
  reply: Reply = OK,
): void {
  const { connection, slot } = call;
  if (broadcast === undefined) respond(slot, reply);
  else
    connection.requests.runExclusive(
      slot,
      () => void broadcast.then((failure) => respondWith(call, failure, () => reply)),
    );
}
