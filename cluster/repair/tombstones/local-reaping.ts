/** The part of each replica in reaping. It is the same for the node that asks and for those that are asked. */

import { readable } from '../../bytes/byte-fields.js';
import type { Counters } from '../../counters.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import type { Clock } from '../../ports/clock.js';
import { StoreError } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Replica } from '../../storage/replica/replica.js';
import { newestLiveSibling, versionFingerprint } from '../../versioning/encoded.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { AnswerQuery } from '../../wire/queries.js';
import { isReapable } from './age.js';
import type { Forgotten } from './forgotten.js';
import {
  type Candidate,
  decodeReapQuestion,
  ROUND_ABSENT,
  ROUND_DROP,
  ROUND_DROP_YOUNG,
  ROUND_HELD,
  ROUND_HELD_YOUNG,
  ROUNDS,
} from './reap-question.js';

/** What a node has to know before versions that are not old are forgotten. */
export interface EarlyReaping {
  /** See `areInReach`. */
  readonly isInReach: () => boolean;
  /** Whether a copy that this node held may be on its way to the primaries. */
  readonly isHandedOver: (address: Address) => boolean;
  /** Makes what the store has safe from a loss of power. Gives the error if it fails. */
  readonly sync: () => Promise<StoreError | undefined>;
}

export class LocalReaping {
  /** `ageMs`: see `reapingAgeMs`. Without `early` only what is old may go. */
  constructor(
    private readonly clock: Clock,
    private readonly hybridClock: HybridClock,
    private readonly replica: Replica,
    private readonly routes: Routes,
    private readonly keyspaces: Keyspaces,
    private readonly counters: Counters,
    private readonly forgotten: Forgotten,
    private readonly ageMs: number,
    private readonly early?: EarlyReaping,
  ) {}

  /**
   * This node's answer for each candidate of a round. In the rounds that drop keys, a yes means that the key has left
   * memory and store.
   */
  async ask(round: number, partition: Partition, candidates: readonly Candidate[]): Promise<boolean[]> {
    const isOld = round === ROUND_HELD || round === ROUND_DROP;
    const isRefused = !this.#mayReap(partition) || !(isOld || this.early?.isInReach() === true);
    const drops = round === ROUND_DROP || round === ROUND_DROP_YOUNG;
    if (isRefused || (drops && !(await this.#noteForgotten(partition)))) return candidates.map(() => false);
    const answers = await this.#answerAll(round, candidates);
    if (isOld || round === ROUND_DROP_YOUNG || !answers.includes(true)) return answers;
    // The others forget the deletion once this node has said yes. A loss of power must not leave it with an older value then. What is old
    // needs no sync: a node whose disk is as it was before the grace starts over.
    const fault = await this.early?.sync();
    return fault === undefined ? answers : candidates.map(() => false);
  }

  async #noteForgotten(partition: Partition): Promise<boolean> {
    try {
      await this.forgotten.note(partition);
      return true;
    } catch (error) {
      if (error instanceof StoreError) return false;
      throw error;
    }
  }

  #answerAll(round: number, candidates: readonly Candidate[]): Promise<boolean[]> {
    return Promise.all(
      candidates.map(
        (candidate) =>
          new Promise<boolean>((resolve) => {
            this.#whenKnown(candidate, (held) => this.#answerOne(round, candidate, held, resolve));
          }),
      ),
    );
  }

  /** Answers `QUERY_KIND.reap`. */
  readonly answer: AnswerQuery = (_from, body, answer) => {
    const question = readable(() => decodeReapQuestion(body));
    if (
      question === undefined ||
      !ROUNDS.includes(question.round) ||
      question.partition >= this.routes.partitionCount
    ) {
      answer(Buffer.alloc(0));
      return;
    }
    const { round, partition, candidates } = question;
    this.ask(round, partition, candidates).then((yes) => answer(Buffer.from(yes.map(Number))));
  };

  /** The node that asks may not have heard yet that the partition moves. */
  #mayReap(partition: Partition): boolean {
    return this.replica.serves(partition) && !this.routes.inMotion(partition, this.keyspaces.ns);
  }

  /** `held`: what this node has of the key. Undefined: it could not be read. */
  #answerOne(
    round: number,
    candidate: Candidate,
    held: Buffer | null | undefined,
    answer: (yes: boolean) => void,
  ): void {
    const { address } = candidate;
    if (round === ROUND_ABSENT) {
      answer(held === null && this.replica.isStored(address) && this.early?.isHandedOver(address) === false);
      return;
    }
    const isVersion = held != null && versionFingerprint(held) === candidate.fingerprint;
    const isYoung = round === ROUND_HELD_YOUNG || round === ROUND_DROP_YOUNG;
    const nowMs = this.clock.nowMs();
    const mayGo =
      isVersion &&
      (isYoung
        ? newestLiveSibling(held, nowMs) < 0 && this.replica.isStored(address)
        : isReapable(held, nowMs, this.hybridClock, this.ageMs));
    const drops = round === ROUND_DROP || round === ROUND_DROP_YOUNG;
    if (!mayGo || !drops) answer(mayGo);
    else if (!this.#dropOne(candidate, answer)) answer(false);
  }

  #dropOne({ address, fingerprint }: Candidate, done: (left: boolean) => void): boolean {
    const dropped = this.replica.drop(address, fingerprint, {
      stored: (failure) => done(failure === undefined),
    });
    if (dropped) this.counters.reaped_keys++;
    return dropped;
  }

  /** Calls `take` once, in the turn in which the state of the key is certain. */
  #whenKnown({ address }: Candidate, take: (held: Buffer | null | undefined) => void): void {
    const known = this.replica.peek(address);
    if (known !== undefined) take(known);
    else {
      this.replica.load(address, {
        loaded: (failure, object) => take(failure === undefined ? (object ?? null) : undefined),
      });
    }
  }
}
