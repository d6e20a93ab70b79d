/** Answers what the leads of large collections ask. */

import { readable } from '../bytes/byte-fields.js';
import { decode, encode } from '../bytes/codecs.js';
import type { Failure } from '../failure.js';
import type { ReadDependencies } from '../quorum/dependencies.js';
import { elementName } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { whenKnown } from '../storage/replica/when-known.js';
import { objectLength, versionFingerprint } from '../versioning/encoded.js';
import type { AnswerQuery } from '../wire/queries.js';
import { hideByOwnHead } from './agreement.js';
import type { Preloading } from './background-work.js';
import { MISSED_BYTES, MISSED_ROWS, NAMES_A_PAGE } from './limits.js';
import { storeFailure } from './row-source.js';
import { type CollectionQuery, collectionQuery, MISSED, NAMES, SUMMARY } from './summary-message.js';

const NOTHING = Buffer.alloc(0);

export function answerSummaries(
  node: ReadDependencies,
  preloader: Preloading,
  answerPiece: (id: number, from: number) => Buffer,
): AnswerQuery {
  return (from, body, answer) => {
    const question = readable(() => decode(collectionQuery(node.routes.partitionCount), body));
    switch (question?.kind) {
      case 'summary':
      case 'names':
        return answerOfRows(node, question, answer);
      case 'missed':
        return answerMissed(node, from, question, answer);
      case 'rest':
        return answer(answerPiece(question.id, question.from));
      case 'ahead':
        preloader.preload(question.owner);
    }
    answer(NOTHING);
  };
}

/** Rows of which the asker has missed writes, as this replica has them. */
function answerMissed(
  { hints, replica }: ReadDependencies,
  asker: NodeId,
  { owner, from }: Extract<CollectionQuery, { kind: 'missed' }>,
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
      rows.push({ name: elementName(some[looked]), object });
    }
    const next = from + looked;
    answer(encode(MISSED, { next: next < missed.length ? next : 0, rows }));
  });
}

function answerOfRows(
  node: ReadDependencies,
  question: Extract<CollectionQuery, { kind: 'summary' | 'names' }>,
  answer: (reply: Buffer) => void,
): void {
  const { replica } = node;
  const { owner } = question;
  const read = async (): Promise<Buffer> => {
    if (question.kind === 'summary') return encode(SUMMARY, await replica.elements.summary(owner));
    const page = await replica.elements.read(owner, { from: question.from, isShown: true, most: NAMES_A_PAGE });
    const names = page.map(({ name, object }) => ({ name, fingerprint: versionFingerprint(object) }));
    return encode(NAMES, names);
  };
  const loaded = async (failure: Failure | undefined): Promise<void> => {
    if (failure === undefined) hideByOwnHead(node, owner);
    const response = failure ?? (await read().catch(storeFailure));
    answer('code' in response ? NOTHING : response);
  };
  if (replica.serves(owner.partition)) whenKnown(replica, [owner], loaded);
  else answer(NOTHING);
}
