/** Runs the operations that other nodes send to this one (`sending.ts`), as those of its own clients. */
import type { Failure } from '../../failure.js';
import type { Timer } from '../../ports/timers.js';
import type { NodeId } from '../../ring/ring.js';
import { readable } from '../../wire/byte-fields.js';
import type { AnswerQuery } from '../../wire/queries.js';
import type { Coordination } from '../coordination.js';
import type { Keys, RunWithin } from '../keys.js';
import { DECLINED_MS, GUESTS_LEAVE_MS, GUESTS_WAIT_MS_MAX, SENT_KEPT_MS } from './limits.js';
import { decodeSent, encodeSentAnswers, type SentQuestion } from './sent-message.js';
import type { WantedKey } from './taken.js';

const DECLINED = Buffer.alloc(0);
const UNKNOWN = encodeSentAnswers({ counter: 0, answers: [] });
const GIVEN_UP: Failure = { code: 'Overloaded', reason: 'the node of the client has not asked for it any more' };
/** The other node asks again when a request has timed out, which is after twice the time within which it may begin. */
const ASKS_AGAIN_WITHIN = 4;
const LOOK_MS = 10;

/** An operation of another node, ready to run here. */
export interface Guest {
  readonly wanted: readonly WantedKey[];
  readonly run: RunWithin;
  /** It has ended. Returns the bytes for `Portable.answered`. */
  readonly answer: (failure: Failure | undefined) => Buffer;
}

/** Makes an operation of the bytes of `Portable.request`. Undefined: it can't run here. Never rejects. */
export type ReceiveGuest = (request: Buffer) => Promise<Guest | undefined>;

/** What one question has brought. */
interface Visit {
  /** No operation begins after this time, because its client may have gone on without it; monotonic µs. */
  untilUs: number;
  /** Takes the answer to the last question. */
  answer: (reply: Buffer) => void;
  /** Kept until the other node has it. */
  reply?: Buffer;
}

export class Guests {
  readonly #node: Coordination;
  readonly #openSession: () => Keys;
  /** By node and id. */
  readonly #visits = new Map<NodeId, Map<number, Visit>>();
  #receive: ReceiveGuest | undefined;
  #running = 0;
  #lastCameUs = Number.NEGATIVE_INFINITY;
  #sweep: Timer | undefined;

  constructor(node: Coordination, openSession: () => Keys) {
    this.#node = node;
    this.#openSession = openSession;
  }

  /** From now on operations are taken. */
  receiveBy(receive: ReceiveGuest): void {
    this.#receive = receive;
  }

  /** Takes no more. Resolves when those that run have ended, and those who send some have had the time to hear it. */
  async close(): Promise<void> {
    const { clock, timers } = this.#node.world;
    const pause = (ms: number) => new Promise<void>((resolve) => void timers.after(ms, resolve));
    this.#receive = undefined;
    const untilUs = clock.monotonicUs() + GUESTS_WAIT_MS_MAX * 1000;
    while (this.#running > 0 && clock.monotonicUs() < untilUs) await pause(LOOK_MS);
    if (clock.monotonicUs() - this.#lastCameUs < DECLINED_MS * 1000) await pause(GUESTS_LEAVE_MS);
    this.#sweep?.stop();
  }

  /** Answers `QUERY_KIND.operations`. */
  readonly answer: AnswerQuery = (from, body, answer) => {
    const question = readable(() => decodeSent(body));
    if (question === undefined) {
      answer(DECLINED);
      return;
    }
    const { forwarding, world } = this.#node;
    const { stamp, id, openFrom, requests } = question;
    const visits = this.#visits.get(from) ?? new Map<number, Visit>();
    for (const [earlier, { reply }] of visits) if (earlier < openFrom && reply !== undefined) visits.delete(earlier);
    const isLate = forwarding.lateness.isLate(from, stamp);
    const nowUs = world.clock.monotonicUs();
    const untilUs = nowUs + ASKS_AGAIN_WITHIN * stamp.withinMs * 1000;
    const known = visits.get(id);
    if (known?.reply !== undefined) answer(known.reply);
    else if (known !== undefined) {
      // Each request gets an answer. Nobody waits for this one any more.
      known.answer(UNKNOWN);
      known.answer = answer;
      if (!isLate) known.untilUs = untilUs;
    } else if (requests.length === 0) answer(UNKNOWN);
    else {
      const visit: Visit = { untilUs, answer };
      this.#visits.set(from, visits.set(id, visit));
      this.#lastCameUs = nowUs;
      void this.#serve(visit, question, isLate ? undefined : this.#receive);
    }
  };

  async #serve(visit: Visit, { id, requests }: SentQuestion, receive: ReceiveGuest | undefined): Promise<void> {
    const { hybridClock, turns, world } = this.#node;
    this.#running++;
    const guests = receive && (await Promise.all(requests.map(receive)));
    if (guests?.every((guest) => guest !== undefined) === true) {
      // What their clients have written before is older.
      hybridClock.observe(id);
      const answers = await Promise.all(this.#run(visit, guests));
      const reply = encodeSentAnswers({ counter: hybridClock.next(), answers });
      visit.reply = turns.longAnswers.short(reply) ?? UNKNOWN;
    } else visit.reply = DECLINED;
    this.#running--;
    visit.answer(visit.reply);
    if (this.#receive !== undefined) this.#sweep ??= world.timers.every(SENT_KEPT_MS, () => this.#forgetOld());
  }

  #run(visit: Visit, guests: readonly Guest[]): Promise<Buffer>[] {
    const { clock } = this.#node.world;
    const session = this.#openSession();
    return guests.map(
      ({ wanted, run, answer }) =>
        new Promise((resolve) => {
          let isLate = false;
          const runInTime: RunWithin = (within, end) => {
            isLate = clock.monotonicUs() > visit.untilUs;
            if (isLate) end();
            else run(within, end);
          };
          session.transact(wanted, runInTime, (failure) => resolve(answer(isLate ? GIVEN_UP : failure)), true);
        }),
    );
  }

  #forgetOld(): void {
    const oldUs = this.#node.world.clock.monotonicUs() - SENT_KEPT_MS * 1000;
    for (const [from, visits] of this.#visits) {
      for (const [id, { untilUs, reply }] of visits) if (untilUs < oldUs && reply !== undefined) visits.delete(id);
      if (visits.size === 0) this.#visits.delete(from);
    }
    if (this.#visits.size > 0) return;
    this.#sweep?.stop();
    this.#sweep = undefined;
  }
}
