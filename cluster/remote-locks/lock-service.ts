/** Serves the lock and commit requests of batches at other nodes (`QUERY_KIND.transaction`). */

import { MalformedFields } from '../bytes/byte-fields.js';
import { encode } from '../bytes/codecs.js';
import { mayHaveRows } from '../collections/key-state.js';
import type { BatchDependencies } from '../executor/batch.js';
import type { Granted, LockedKey, LockRequest } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import { isLeader } from '../quorum/key-placement.js';
import { isRetryable } from '../quorum/outcome.js';
import { type DeferredReplies, TOO_MANY_LARGE_REPLIES } from '../routing/deferred-replies.js';
import { FAILURE } from '../routing/forward-message.js';
import { FRAME_HEADER_BYTES } from '../wire/frames.js';
import { frameBytesMax } from '../wire/limits.js';
import type { QueryResponder } from '../wire/queries.js';
import { RateLimitedLog } from '../wire/rate-limited-log.js';
import type { Grants } from './grants.js';
import { ENDS_KEYS_MAX } from './limits.js';
import { withListEnds } from './list-ends.js';
import { decodeLockQuery, encodeGranted, lockMessages, type TransactionQuery } from './lock-messages.js';

const EMPTY = Buffer.alloc(0);
const DONE = Buffer.of(0);
/**
 * Returned to a protocol 11 node that requests a whole collection as one object, which it does if it has never had a
 * direct link to this node.
 */
const NO_LINK: Failure = {
  code: 'Overloaded',
  reason: 'a large collection can not be locked through a relay during an upgrade',
};

export interface LockServiceDependencies
  extends Pick<BatchDependencies, 'quorum' | 'strict' | 'large' | 'batches' | 'valueBytesMax'> {
  readonly grants: Grants;
  readonly deferredReplies: DeferredReplies;
}

export function lockQueryHandler({
  quorum,
  strict,
  large,
  batches,
  grants,
  deferredReplies,
  valueBytesMax,
}: LockServiceDependencies): QueryResponder {
  const { partitionCount } = quorum.routes;
  const quietLog = new RateLimitedLog(quorum.world.clock, quorum.world.log);
  const encodeGrant = (wanted: readonly LockRequest[], granted: Granted | Failure | undefined): Buffer => {
    if (granted === undefined) return EMPTY;
    if ('code' in granted) return encode(FAILURE, granted);
    const wantsAllElements = ({ object }: LockedKey, at: number): boolean =>
      wanted[at].reads && wanted[at].rows === undefined && object !== null && mayHaveRows(object);
    if (granted.keys.some(wantsAllElements)) return encode(FAILURE, NO_LINK);
    const reply = encodeGranted(granted, quorum.replica.isDiskShort);
    if (reply.length + FRAME_HEADER_BYTES <= frameBytesMax(valueBytesMax)) return reply;
    return (
      deferredReplies.inlineOrHandle(reply) ?? encode(FAILURE, { code: 'Overloaded', reason: TOO_MANY_LARGE_REPLIES })
    );
  };
  const addEnds = (granted: Granted | Failure | undefined): Promise<Granted> | typeof granted => {
    if (granted === undefined || 'code' in granted || !batches.features.hasCommitRecords) return granted;
    if (granted.keys.length > ENDS_KEYS_MAX || !granted.keys.some(({ atLeader }) => atLeader)) return granted;
    return Promise.all(granted.keys.map((key) => withListEnds({ large, quorum }, key))).then((keys) => ({
      ...granted,
      keys,
    }));
  };
  return (from, body, reply) => {
    let query: TransactionQuery;
    try {
      query = decodeLockQuery(body, partitionCount);
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      const { message: reason } = error;
      quietLog.warn(`${from} ${reason}`, { peer: from, reason }, 'rejected a malformed transaction request');
      reply(EMPTY);
      return;
    }
    switch (query.kind) {
      case 'take':
      case 'next':
      case 'add':
      case 'more': {
        const { kind, id, wanted, asked } = query;
        quorum.hybridClock.observe(asked);
        const isOurs = ({ address, isStrict = false }: LockRequest): boolean =>
          isLeader(quorum, address) && strict.covers(address) === isStrict;
        // Decline if the requester's view of leaders or strict keys differs from ours. It will learn the current state.
        if (!wanted.every(isOurs)) reply(EMPTY);
        else
          void grants
            .lock(kind, from, id, wanted, asked)
            .then(addEnds)
            .then((granted) => reply(encodeGrant(wanted, granted)));
        break;
      }
      case 'commit': {
        const { id, changed, own, durability } = query;
        const done = (failure?: Failure): void => reply(failure ? encode(FAILURE, toWireFailure(failure)) : DONE);
        if (changed.length > 0) grants.legacy.commit(from, id, changed, own, done, durability);
        else {
          grants.legacy.forget(from, id);
          void grants.abandon(from, id).then(() => done());
        }
        break;
      }
      case 'release':
        for (const id of query.ids) {
          grants.legacy.forget(from, id);
          grants.unlock(from, id);
        }
        reply(DONE);
        break;
      case 'written':
        grants.recordWritten(from, query.id);
        reply(DONE);
        break;
      case 'disown':
        grants.disowned(from, query.id);
        reply(DONE);
        break;
      case 'hold':
        void grants.renew(from, query.id).then((isHeld) => reply(isHeld ? DONE : EMPTY));
        break;
      case 'ask':
        reply(encode(lockMessages(partitionCount).knownRows, grants.legacy.rowsOf(query.owner, query.id)));
    }
  };
}

/** In these messages, a store failure means that nothing was written. */
function toWireFailure(failure: Failure): Failure {
  if (failure.code !== 'StoreFailed' || isRetryable(failure)) return failure;
  return { code: 'OutcomeUnknown', reason: failure.reason };
}
