/** Answers what the leads of large collections ask. */

import { StoreError } from '../ports/store.js';
import type { ReadDependencies } from '../quorum/dependencies.js';
import { whenKnown } from '../replica/when-known.js';
import { elementName } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { objectLength, versionFingerprint } from '../version/encoded.js';
import { MalformedFields } from '../wire/byte-fields.js';
import type { AnswerQuery } from '../wire/queries.js';
import { hideByOwnHead } from './agreement.js';
import type { Preloading } from './background-work.js';
import { MISSED_BYTES, MISSED_ROWS, NAMES_A_PAGE } from './limits.js';
import {
  type CollectionQuestion,
  decodeQuestion,
  encodeMissed,
  encodeNames,
  encodeSummary,
} from './summary-message.js';

const NOTHING = Buffer.alloc(0);

export function answerSummaries(
  node: ReadDependencies,
  preloader: Preloading,
  answerPiece: (id: number, from: number) => Buffer,
): AnswerQuery {
  return (from, body, answer) => {
    let question: CollectionQuestion;
    try {
      question = decodeQuestion(body, node.routes.partitionCount);
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      answer(NOTHING);
      return;
    }
    if (question.kind === 'rest') {
      answer(answerPiece(question.id, question.from));
      return;
    }
    const { replica } = node;
    const { kind, owner } = question;
    if (question.kind === 'missed') {
      answerMissed(node, from, question, answer);
      return;
    }
    if (question.kind === 'ahead') preloader.preload(owner);
    if (question.kind === 'ahead' || !replica.serves(owner.partition)) {
      answer(NOTHING);
      return;
    }
    whenKnown(replica, [owner], (failure) => {
      if (failure === undefined) hideByOwnHead(node, owner);
      const summary = kind === 'summary' ? replica.elements.knownSummary(owner) : undefined;
      if (failure !== undefined) answer(NOTHING);
      else if (summary !== undefined) answer(encodeSummary(summary));
      else void answerLater(node, question).then(answer);
    });
  };
}

/** Rows of which the asker has missed writes, as this replica has them. */
function answerMissed(
  { hints, replica }: ReadDependencies,
  asker: NodeId,
  { owner, from }: Extract<CollectionQuestion, { kind: 'missed' }>,
  answer: (reply: Buffer) => void,
): void {
  // The newest come first: meanwhile the oldest are delivered, and leave the list.
  const missed = hints.missedElements(asker, owner).toReversed();
  const some = missed.slice(from, from + MISSED_ROWS);
  whenKnown(replica, some, (failure) => {
    if (failure !== undefined) {
      answer(NOTHING);
      return;
    }
    const rows: { name: string; object: Buffer }[] = [];
    let looked = 0;
    for (let bytes = 0; looked < some.length && bytes < MISSED_BYTES; looked++) {
      const object = replica.peek(some[looked]);
      if (object === null || object === undefined) continue;
      bytes += objectLength(object);
      rows.push({ name: elementName(some[looked]), object: object.subarray(0, objectLength(object)) });
    }
    const next = from + looked;
    answer(encodeMissed({ next: next < missed.length ? next : 0, rows }));
  });
}

async function answerLater(
  { replica }: ReadDependencies,
  question: Extract<CollectionQuestion, { kind: 'summary' | 'names' }>,
): Promise<Buffer> {
  const { elements } = replica;
  try {
    if (question.kind === 'summary') return encodeSummary(await elements.summary(question.owner));
    const page = await elements.read(question.owner, { from: question.from, isShown: true, most: NAMES_A_PAGE });
    return encodeNames(page.map(({ name, object }) => ({ name, fingerprint: versionFingerprint(object) })));
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return NOTHING;
  }
}
