/**
 * Answers that are too long for a frame, such as all fields of a large hash, or that take long to make. The node that makes one keeps it, and
 * the node of the client fetches it in pieces.
 *
 * ```
 *   instead of the answers:   u32 0xffffffff | node 20 | id u64 | length u64       behind their counter
 *                             length 0: the reply is still being made, and one byte stands for it until then
 * ```
 */

import { FieldReader, FieldWriter } from '../bytes/byte-fields.js';
import { encode } from '../bytes/codecs.js';
import { REST_QUERY } from '../collections/summary-message.js';
import { sleep, type Timers } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { askAnyway } from '../quorum/eligibility/relay.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import { QUERY_KIND } from '../wire/queries.js';
import { encodeReply, type ForwardedReply } from './forwarded.js';
import { ANSWER_KEPT_MS, ANSWER_PIECE_BYTES, ANSWERS_KEPT_BYTES_MAX, POLL_MS_MIN, RESEND_MS } from './limits.js';

const COUNTER_BYTES = 8;
const NODE_ID_BYTES = 20;
const MARK = 0xffffffff;
const MARKED_BYTES = COUNTER_BYTES + 4 + NODE_ID_BYTES + 16;
const LENGTH_BYTES = 8;
const NOT_YET = Buffer.of(0);
const NO_COUNTER = Buffer.alloc(COUNTER_BYTES);

export const NO_ROOM_FOR_ANSWERS = 'too many long answers are under way';

export class LongAnswers {
  readonly #kept = new Map<number, Buffer>();
  #lastId = 0;
  #bytes = 0;

  constructor(
    private readonly timers: Timers,
    private readonly self: NodeId,
  ) {}

  /** Tells by `answer` that the reply comes later. To be given that reply once. */
  later(answer: (reply: ForwardedReply) => void): (reply: ForwardedReply) => void {
    const id = ++this.#lastId;
    this.#kept.set(id, NOT_YET);
    this.#bytes += NOT_YET.length;
    answer({ failure: undefined, applied: false, previous: this.#mark(id, NO_COUNTER, 0), object: undefined });
    return (reply) => {
      this.#forget(id);
      this.#keep(id, Buffer.from(encodeReply(reply)));
    };
  }

  /** `answers` themselves if they are short, otherwise where they are. Undefined: there is no room for more. */
  short(answers: Buffer): Buffer | undefined {
    if (answers.length <= ANSWER_PIECE_BYTES) return answers;
    if (this.#bytes + answers.length > ANSWERS_KEPT_BYTES_MAX) return undefined;
    const id = ++this.#lastId;
    this.#keep(id, answers);
    return this.#mark(id, answers, answers.length);
  }

  #keep(id: number, answers: Buffer): void {
    this.#kept.set(id, answers);
    this.#bytes += answers.length;
    this.timers.after(ANSWER_KEPT_MS, () => this.#forget(id));
  }

  #mark(id: number, answers: Buffer, length: number): Buffer {
    const writer = new FieldWriter(MARKED_BYTES).raw(answers.subarray(0, COUNTER_BYTES)).u32(MARK);
    return writer.hex(this.self, NODE_ID_BYTES).u64(id).u64(length).finish();
  }

  /** Some bytes of a kept answer. None: it is not there any more. */
  piece(id: number, from: number): Buffer {
    const answers = this.#kept.get(id);
    const to = from + ANSWER_PIECE_BYTES;
    if (answers !== undefined && answers !== NOT_YET && to >= answers.length) this.#forget(id);
    return answers?.subarray(from, to) ?? Buffer.alloc(0);
  }

  #forget(id: number): void {
    this.#bytes -= this.#kept.get(id)?.length ?? 0;
    this.#kept.delete(id);
  }
}

/** Whether `answers` only says where they are. */
export function areElsewhere(answers: Buffer): boolean {
  return answers.length === MARKED_BYTES && answers.readUInt32LE(COUNTER_BYTES) === MARK;
}

/** Whether `answers` says that the reply is still being made. */
export function comeLater(answers: Buffer): boolean {
  return areElsewhere(answers) && answers.readBigUInt64LE(MARKED_BYTES - LENGTH_BYTES) === 0n;
}

/** Fetches the answers that `peer` keeps, and polls while they are not ready. Undefined: they, or the peer, are gone. */
export async function fetchAnswers(
  mark: Buffer,
  peer: Peer,
  node: Pick<QuorumDependencies, 'leads' | 'world'>,
): Promise<Buffer | undefined> {
  const reader = new FieldReader(mark, COUNTER_BYTES + 4 + NODE_ID_BYTES);
  const [id, length] = [reader.u64(), reader.u64()];
  const isSlow = length === 0;
  const pieces: Buffer[] = [];
  let from = 0;
  let pauseMs = POLL_MS_MIN;
  while (!isSlow || peer.reachable() || node.leads.via(peer.id) !== undefined) {
    const piece = await askAnyway(
      node.leads,
      peer,
      QUERY_KIND.collection,
      encode(REST_QUERY, { kind: 'rest', id, from }),
    );
    if (piece === 'timeout' && isSlow) continue;
    if (typeof piece === 'string' || (piece.length === 0 && (from === 0 || !isSlow))) return undefined;
    if (from === 0 && piece.equals(NOT_YET)) {
      await sleep(node.world.timers, pauseMs);
      pauseMs = Math.min(RESEND_MS, 2 * pauseMs);
      continue;
    }
    pieces.push(piece);
    from += piece.length;
    if (isSlow ? piece.length < ANSWER_PIECE_BYTES : from >= length) return Buffer.concat(pieces);
  }
  return undefined;
}
