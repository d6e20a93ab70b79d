/** Serves the lock and commit requests of batches at other nodes (`QUERY_KIND.transaction`). */

import { MalformedFields } from '../bytes/byte-fields.js';
import { encode } from '../bytes/codecs.js';
import { mayHaveRows } from '../collections/key-held.js';
import type { BatchDependencies } from '../executor/batch.js';
import type { Granted, LockedKey, LockRequest } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import { isLeader } from '../quorum/key-placement.js';
import { isNothingDone } from '../quorum/outcome.js';
import { FAILURE } from '../routing/forwarded.js';
import { type LongAnswers, NO_ROOM_FOR_ANSWERS } from '../routing/long-answers.js';
import { FRAME_HEADER_BYTES } from '../wire/frames.js';
import { frameBytesMax } from '../wire/limits.js';
import type { AnswerQuery } from '../wire/queries.js';
import { QuietLog } from '../wire/quiet-log.js';
import type { Grants } from './grants.js';
import { decodeQuestion, encodeTaken, lockMessages, type TransactionQuestion } from './lock-messages.js';

const NOTHING = Buffer.alloc(0);
const DONE = Buffer.of(0);
/** A node of protocol 11 asks for all elements in one object if it has never had a direct link to this one. */
const NO_LINK: Failure = {
  code: 'Overloaded',
  reason: 'a large collection can not be locked through a relay during an upgrade',
};

export interface LockServiceParts extends Pick<BatchDependencies, 'quorum' | 'strict' | 'valueBytesMax'> {
  readonly grants: Grants;
  readonly longAnswers: LongAnswers;
}

export function answerLocks({ quorum, strict, grants, longAnswers, valueBytesMax }: LockServiceParts): AnswerQuery {
  const { partitionCount } = quorum.routes;
  const quietLog = new QuietLog(quorum.world.clock, quorum.world.log);
  const encodeGrant = (wanted: readonly LockRequest[], granted: Granted | Failure | undefined): Buffer => {
    if (granted === undefined) return NOTHING;
    if ('code' in granted) return encode(FAILURE, granted);
    const wantsWhole = ({ object }: LockedKey, at: number): boolean =>
      wanted[at].reads && wanted[at].rows === undefined && object !== null && mayHaveRows(object);
    if (granted.keys.some(wantsWhole)) return encode(FAILURE, NO_LINK);
    const answer = encodeTaken(granted);
    if (answer.length + FRAME_HEADER_BYTES <= frameBytesMax(valueBytesMax)) return answer;
    return longAnswers.short(answer) ?? encode(FAILURE, { code: 'Overloaded', reason: NO_ROOM_FOR_ANSWERS });
  };
  return (from, body, answer) => {
    let question: TransactionQuestion;
    try {
      question = decodeQuestion(body, partitionCount);
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      const { message: reason } = error;
      quietLog.warn(`${from} ${reason}`, { peer: from, reason }, 'a question about a transaction was refused');
      answer(NOTHING);
      return;
    }
    switch (question.kind) {
      case 'take':
      case 'add':
      case 'more': {
        const { kind, id, wanted, asked } = question;
        quorum.hybridClock.observe(asked);
        const isOurs = ({ address, isStrict = false }: LockRequest): boolean =>
          isLeader(quorum, address) && strict.covers(address) === isStrict;
        // The other node will learn who leads the keys, and which are strict.
        if (!wanted.every(isOurs)) answer(NOTHING);
        else void grants.lock(kind, from, id, wanted).then((granted) => answer(encodeGrant(wanted, granted)));
        break;
      }
      case 'commit': {
        const { id, changed, own, durability } = question;
        const done = (failure?: Failure): void => answer(failure ? encode(FAILURE, onTheWire(failure)) : DONE);
        grants.commit(from, id, changed, own, done, durability);
        break;
      }
      case 'let go':
        for (const id of question.ids) grants.unlock(from, id);
        answer(DONE);
        break;
      case 'hold':
        void grants.renew(from, question.id).then((isHeld) => answer(isHeld ? DONE : NOTHING));
        break;
      case 'ask':
        answer(encode(lockMessages(partitionCount).knownRows, grants.rowsOf(question.owner, question.id)));
    }
  };
}

/** In these messages, a store failure means that nothing was written. */
function onTheWire(failure: Failure): Failure {
  if (failure.code !== 'StoreFailed' || isNothingDone(failure)) return failure;
  return { code: 'OutcomeUnknown', reason: failure.reason };
}
