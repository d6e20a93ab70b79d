/** Serves the lock requests of batches at other nodes (`QUERY_KIND.transaction`). */

import { MalformedFields } from '../bytes/byte-fields.js';
import { encode, U32 } from '../bytes/codecs.js';
import type { BatchDependencies } from '../executor/batch.js';
import type { Granted, LockRequest } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import { isLeader } from '../quorum/key-placement.js';
import { type DeferredReplies, TOO_MANY_LARGE_REPLIES } from '../routing/deferred-replies.js';
import { FAILURE } from '../routing/forward-message.js';
import { FRAME_HEADER_BYTES } from '../wire/frames.js';
import { FRAME_BYTES_MIN } from '../wire/limits.js';
import type { QueryResponder } from '../wire/queries.js';
import { RateLimitedLog } from '../wire/rate-limited-log.js';
import type { Features } from '../wire/versions.js';
import type { Grants } from './grants.js';
import { ENDS_KEYS_MAX } from './limits.js';
import { withListEnds } from './list-ends.js';
import { decodeLockQuery, encodeGranted, type TransactionQuery } from './lock-messages.js';

const EMPTY = Buffer.alloc(0);
const DONE = Buffer.of(0);

export interface LockServiceDependencies extends Pick<BatchDependencies, 'quorum' | 'strict' | 'large' | 'verdicts'> {
  readonly grants: Grants;
  readonly features: Features;
  readonly deferredReplies: DeferredReplies;
}

export function lockQueryHandler({
  quorum,
  strict,
  large,
  verdicts,
  grants,
  features,
  deferredReplies,
}: LockServiceDependencies): QueryResponder {
  const { partitionCount } = quorum.routes;
  const quietLog = new RateLimitedLog(quorum.world.clock, quorum.world.log);
  const encodeGrant = (granted: Granted | Failure | undefined): Buffer => {
    if (granted === undefined) return EMPTY;
    if ('code' in granted) return encode(FAILURE, granted);
    const timed = features.has('leaderExpiry') ? { ...granted, nowMs: quorum.world.clock.nowMs() } : granted;
    const reply = encodeGranted(timed, quorum.replica.health.isDiskShort);
    if (reply.length + FRAME_HEADER_BYTES <= FRAME_BYTES_MIN) return reply;
    return (
      deferredReplies.inlineOrHandle(reply) ?? encode(FAILURE, { code: 'Overloaded', reason: TOO_MANY_LARGE_REPLIES })
    );
  };
  const addEnds = (granted: Granted | Failure | undefined): Promise<Granted> | typeof granted => {
    if (granted === undefined || 'code' in granted) return granted;
    if (granted.keys.length > ENDS_KEYS_MAX || !granted.keys.some(({ atLeader }) => atLeader)) return granted;
    return Promise.all(granted.keys.map((key) => withListEnds({ large, quorum }, features, key))).then((keys) => ({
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
            .then((granted) => reply(encodeGrant(granted)));
        break;
      }
      case 'abandon':
        void grants.abandon(from, query.id).then(() => reply(DONE));
        break;
      case 'release':
        for (const id of query.ids) grants.unlock(from, id);
        reply(DONE);
        break;
      case 'written':
        grants.recordWritten(from, query.id);
        reply(DONE);
        break;
      case 'passed':
        verdicts.notePassed(query.address, query.passedMs);
        reply(DONE);
        break;
      case 'disown':
        grants.disowned(from, query.id);
        reply(DONE);
        break;
      case 'awaited': {
        const at = grants.awaitedIndex(from, query.id);
        reply(at < 0 ? EMPTY : encode(U32, at));
        break;
      }
      case 'hold':
        void grants.renew(from, query.id).then((isHeld) => reply(isHeld ? DONE : EMPTY));
    }
  };
}
