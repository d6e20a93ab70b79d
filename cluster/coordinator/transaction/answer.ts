/** Answers what the nodes of transactions ask the leads of their keys. */
import type { Failure } from '../../failure.js';
import { isNothingDone } from '../../quorum/outcome.js';
import { MalformedFields } from '../../wire/byte-fields.js';
import { sentAtUs } from '../../wire/forward-stamp.js';
import { FRAME_HEADER_BYTES } from '../../wire/frames.js';
import { frameBytesMax } from '../../wire/limits.js';
import type { AnswerQuery } from '../../wire/queries.js';
import { QuietLog } from '../../wire/quiet-log.js';
import { isLead } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import { decodeQuestion, encodeChanged, encodeFailure, encodeTaken, type TransactionQuestion } from './message.js';
import type { TakeDone, WantedKey } from './taken.js';

const NOTHING = Buffer.alloc(0);
const DONE = Buffer.of(0);
const NO_ROOM: Failure = { code: 'Overloaded', reason: 'too many long answers are under way' };

export function answerTransaction(node: Coordination): AnswerQuery {
  const { partitionCount } = node.routes;
  const quietLog = new QuietLog(node.world.clock, node.world.log);
  return (from, body, answer) => {
    let question: TransactionQuestion;
    try {
      question = decodeQuestion(body, partitionCount, (stamp) =>
        sentAtUs(stamp, node.forwarding.lateness.leftUs(from, stamp), node.world.clock.monotonicUs()),
      );
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      const { message: reason } = error;
      quietLog.warn(`${from} ${reason}`, { peer: from, reason }, 'a question about a transaction was refused');
      answer(NOTHING);
      return;
    }
    const { takenKeys, hybridClock } = node;
    switch (question.kind) {
      case 'take':
      case 'add':
      case 'more': {
        hybridClock.observe(question.asked);
        const done: TakeDone = (failure, taken) =>
          answer(
            taken === undefined ? (failure ? encodeFailure(failure) : NOTHING) : fitting(node, encodeTaken(taken)),
          );
        const isMeant = ({ address, isStrict = false }: WantedKey): boolean =>
          isLead(node, address) && node.strict.covers(address) === isStrict;
        // The other node will hear who leads them, and which are strict.
        if (!question.wanted.every(isMeant)) answer(NOTHING);
        else takenKeys[question.kind](from, question.id, question.wanted, done);
        break;
      }
      case 'commit':
        takenKeys.commit(
          from,
          question.id,
          question.changed,
          question.own,
          (failure) => answer(failure === undefined ? DONE : encodeFailure(asUnderstood(failure))),
          question.durability,
        );
        break;
      case 'let go':
        for (const id of question.ids) takenKeys.letGo(from, id);
        answer(DONE);
        break;
      case 'hold':
        void takenKeys.holds(from, question.id).then((does) => answer(does ? DONE : NOTHING));
        break;
      case 'ask':
        answer(encodeChanged(takenKeys.endOf(question.owner, question.id), partitionCount));
    }
  };
}

/** In bytes, a store that has failed to write a transaction has written nothing of it. */
function asUnderstood(failure: Failure): Failure {
  if (failure.code !== 'StoreFailed' || isNothingDone(failure)) return failure;
  return { code: 'OutcomeUnknown', reason: failure.reason };
}

/** What goes into a frame: the answer, or where it is. */
function fitting({ turns, valueBytesMax }: Coordination, answer: Buffer): Buffer {
  if (answer.length + FRAME_HEADER_BYTES <= frameBytesMax(valueBytesMax)) return answer;
  return turns.longAnswers.short(answer) ?? encodeFailure(NO_ROOM);
}
