/** What one node can ask another about itself: a QUERY whose first byte is the kind, and a FORWARD_REPLY to it. */
import type { NodeId } from '../ring/ring.js';

/** The first byte of a question. Append-only: a number is never given another meaning. Retired: 11 and 24. */
export const QUERY_KIND = {
  countKeys: 1,
  treeNodes: 2,
  leafKeys: 3,
  reap: 4,
  nodeState: 5,
  strain: 6,
  pull: 7,
  stamp: 8,
  gossip: 9,
  keyspaces: 10,
  databases: 12,
  clientPorts: 13,
  scan: 14,
  clock: 15,
  transaction: 16,
  scripts: 17,
  libraries: 18,
  waiting: 19,
  collection: 20,
  messages: 21,
  written: 22,
  sameVersions: 23,
  expired: 25,
  users: 26,
  leads: 27,
  relay: 28,
  onBehalf: 29,
  following: 30,
  makeSafe: 31,
  insight: 32,
  operations: 33,
  rows: 34,
  strict: 35,
  strictRules: 36,
  batch: 37,
  outcome: 38,
  programs: 39,
} as const;

/**
 * Answers one kind of question. `body` is what follows the kind, and is only good during the call. `answer` takes the
 * reply, now or later, once; an empty reply says that the question could not be answered. `address` is where `from` asks from, where that is known.
 */
export type AnswerQuery = (from: NodeId, body: Buffer, answer: (reply: Buffer) => void, address?: string) => void;

/** The questions that this node answers. */
export class Queries {
  readonly #byKind = new Map<number, AnswerQuery>();

  /** From now on questions of `kind` go to `answerQuery`. */
  on(kind: number, answerQuery: AnswerQuery): void {
    this.#byKind.set(kind, answerQuery);
  }

  /** Answers a question from a peer. One of a kind that is not known gets an empty answer. */
  answer(from: NodeId, question: Buffer, answer: (reply: Buffer) => void, address?: string): void {
    const answerQuery = question.length === 0 ? undefined : this.#byKind.get(question.readUInt8(0));
    if (answerQuery === undefined) answer(Buffer.alloc(0));
    else answerQuery(from, question.subarray(1), answer, address);
  }
}
