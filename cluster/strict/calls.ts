/**
 * Asks nodes the questions of `questions.ts`, this node too, and through another one if need be.
 *
 * ```
 *   question   head | piece u32 | last u8 | code u8, what is asked       piece 0: all is here. Else the number of a long one, and some of its bytes
 *   answer     head | answered u8 | the answer                           if it is too long for a frame: where it is (`long-answers.ts`)
 *   head       folder u64 | life u32 | opened u64 | mark u64 | counter u64 | older u32
 *              the sender's folder (`folders.ts`) and hybrid clock; older: 0, or the life of the other process, if that runs on an older copy
 * ```
 */

import { FieldReader, FieldWriter, readable } from '../bytes/byte-fields.js';
import { decode } from '../bytes/codecs.js';
import type { PeerSet } from '../membership/peers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { askAnyway } from '../quorum/eligibility/relay.js';
import type { NodeId } from '../ring/ring.js';
import { areElsewhere, fetchAnswers, type LongAnswers } from '../routing/long-answers.js';
import type { Peer } from '../wire/peer.js';
import { type AnswerQuery, QUERY_KIND } from '../wire/queries.js';
import { FOLDER_STATE, type Folders } from './folders.js';
import { CALL_TRIES_MAX, PIECE_BYTES, PIECES_KEPT_MS } from './limits.js';
import type { Question, Questions } from './questions.js';
import type { Voter } from './terms.js';

export interface Reply<Answer> {
  readonly from: Voter;
  readonly answer: Answer;
}

/** Resolves to undefined if it can't answer. */
type Answering<Asked, Answer> = (asked: Asked, from: NodeId) => Answer | undefined | Promise<Answer | undefined>;

interface Served {
  readonly question: Question<unknown, unknown>;
  readonly answering: Answering<unknown, unknown>;
}

const HEAD_BYTES = 48;
const NOTHING = Buffer.alloc(0);

export class Calls {
  readonly #served = new Map<number, Served>();
  /** Of long questions, by their node and number. */
  readonly #pieces = new Map<string, Buffer[]>();
  #lastLong = 0;
  #isStopped = false;

  constructor(
    private readonly node: Pick<QuorumDependencies, 'hybridClock' | 'leads' | 'world'> & {
      readonly longAnswers: LongAnswers;
    },
    private readonly peers: PeerSet,
    private readonly self: NodeId,
    private readonly folders: Folders,
    private readonly questions: Pick<Questions, 'greet'>,
  ) {
    this.on(questions.greet, () => null);
  }

  on<Asked, Answer>(question: Question<Asked, Answer>, answering: Answering<Asked, Answer>): void {
    this.#served.set(question.code, { question, answering } as Served);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Whether a question could get there now. */
  readonly reaches = (id: NodeId): boolean =>
    id === this.self || this.peers.get(id)?.reachable() === true || this.node.leads.via(id) !== undefined;

  /** Undefined: there is no answer. Never rejects. */
  ask<Asked, Answer>(to: NodeId, question: Question<Asked, Answer>, asked: Asked): Promise<Reply<Answer> | undefined> {
    return this.#ask(to, question, asked, () => bytesOf(question, asked));
  }

  /**
   * Asks several nodes. Resolves as soon as it `isEnough`, or when no more can answer. `heard` gets each reply, also later; undefined for a node
   * that gives none.
   */
  gather<Asked, Answer>(
    question: Question<Asked, Answer>,
    asked: Iterable<readonly [NodeId, Asked]>,
    heard: (reply: Reply<Answer> | undefined, id: NodeId) => void,
    isEnough: () => boolean = () => false,
  ): Promise<void> {
    const encoded = new Map<Asked, Buffer>();
    const once = (what: Asked): Buffer => {
      const bytes = encoded.get(what) ?? bytesOf(question, what);
      encoded.set(what, bytes);
      return bytes;
    };
    return new Promise((resolve) => {
      let [missing, isOver] = [0, false];
      for (const [id, what] of asked) {
        missing++;
        void this.#ask(id, question, what, () => once(what)).then((reply) => {
          heard(reply, id);
          isOver ||= --missing === 0 || isEnough();
          if (isOver) resolve();
        });
      }
      if (missing === 0) resolve();
    });
  }

  /** Answers `QUERY_KIND.strict`. */
  readonly answer: AnswerQuery = (from, body, answer) => {
    const reader = new FieldReader(Buffer.from(body));
    const read = readable(() => ({ older: this.#hear(from, reader), long: reader.u32(), isLast: reader.u8() !== 0 }));
    if (read === undefined) return answer(NOTHING);
    const none = (): void => answer(this.#head(read.older).u8(0).finish());
    const bytes = read.older === 0 ? this.#whole(`${from} ${read.long}`, read, reader.upTo(0)) : undefined;
    const served = bytes && this.#served.get(bytes[0]);
    const asked = bytes && served && readable(() => decode(served.question.asked, bytes.subarray(1)));
    if (served === undefined || asked === undefined || this.#isStopped) return none();
    void Promise.resolve(served.answering(asked, from)).then((given) => {
      if (given === undefined) return none();
      const writer = this.#head(0).u8(1);
      served.question.answer.write(writer, given);
      answer(this.node.longAnswers.short(writer.finish()) ?? NOTHING);
    });
  };

  async #ask<Asked, Answer>(
    to: NodeId,
    question: Question<Asked, Answer>,
    asked: Asked,
    bytes: () => Buffer,
  ): Promise<Reply<Answer> | undefined> {
    if (this.#isStopped || !this.reaches(to)) return undefined;
    const peer = this.peers.get(to);
    if (peer === undefined) {
      const answer = (await this.#served.get(question.code)?.answering(asked, to)) as Answer | undefined;
      return answer === undefined ? undefined : { from: { id: to, folder: this.folders.own.folder }, answer };
    }
    const reply = await this.#send(peer, bytes());
    return reply && readable(() => this.#read(peer, question, new FieldReader(reply)));
  }

  #read<Answer>(peer: Peer, question: Question<unknown, Answer>, reader: FieldReader): Reply<Answer> | undefined {
    const older = this.#hear(peer.id, reader);
    if (older !== 0) void this.#sendPiece(peer, this.#head(older).u32(0).u8(1).u8(this.questions.greet.code).finish());
    const folder = this.folders.of(peer.id);
    if (older !== 0 || folder === undefined || reader.u8() === 0) return undefined;
    return { from: { id: peer.id, folder }, answer: question.answer.read(reader) };
  }

  /** Asks again after a time-out: no question does harm twice. */
  async #send(peer: Peer, bytes: Buffer): Promise<Buffer | undefined> {
    let reply: Buffer | string = 'timeout';
    for (let tries = 0; reply === 'timeout' && tries < CALL_TRIES_MAX && !this.#isStopped; tries++) {
      const long = bytes.length > PIECE_BYTES ? ++this.#lastLong : 0;
      reply = NOTHING;
      for (let at = 0; at < bytes.length && typeof reply !== 'string'; at += PIECE_BYTES) {
        const piece = bytes.subarray(at, at + PIECE_BYTES);
        const writer = this.#head(0, piece.length).u32(long);
        reply = await this.#sendPiece(
          peer,
          writer
            .u8(Number(at + piece.length === bytes.length))
            .raw(piece)
            .finish(),
        );
      }
    }
    if (typeof reply === 'string') return undefined;
    return areElsewhere(reply) ? fetchAnswers(reply, peer, this.node) : reply;
  }

  #sendPiece(peer: Peer, body: Buffer): Promise<Buffer | string> {
    return askAnyway(this.node.leads, peer, QUERY_KIND.strict, body);
  }

  /** Undefined: more pieces follow. */
  #whole(name: string, { long, isLast }: { long: number; isLast: boolean }, piece: Buffer): Buffer | undefined {
    if (long === 0) return piece;
    const pieces = this.#pieces.get(name) ?? [];
    if (pieces.push(piece) === 1) this.node.world.timers.after(PIECES_KEPT_MS, () => this.#pieces.delete(name));
    this.#pieces.set(name, pieces);
    if (!isLast) return undefined;
    this.#pieces.delete(name);
    return Buffer.concat(pieces);
  }

  #head(older: number, moreBytes = 256): FieldWriter {
    const writer = new FieldWriter(HEAD_BYTES + moreBytes);
    FOLDER_STATE.write(writer, this.folders.own);
    return writer.u64(this.node.hybridClock.last).u32(older);
  }

  /** Reads a head. Returns 0, or the life of the sender if that runs on an older copy. */
  #hear(from: NodeId, reader: FieldReader): number {
    const said = FOLDER_STATE.read(reader);
    this.node.hybridClock.observe(reader.u64());
    this.folders.isOlder(reader.u32());
    return this.folders.hears(from, said) ? 0 : said.life;
  }
}

function bytesOf<Asked>({ code, asked: codec }: Question<Asked, unknown>, asked: Asked): Buffer {
  const writer = new FieldWriter().u8(code);
  codec.write(writer, asked);
  return writer.finish();
}
