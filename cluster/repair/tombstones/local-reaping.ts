/** A replica's side of the tombstone reaping protocol. The initiating node runs the same code for its own replica. */

import { tryDecode } from '../../bytes/byte-fields.js';
import type { Counters } from '../../counters.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import type { Clock } from '../../ports/clock.js';
import { StoreError } from '../../ports/store.js';
import { type Address, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Replica } from '../../storage/replica/replica.js';
import { newestLiveSibling, versionFingerprint } from '../../versioning/encoded.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { QueryResponder } from '../../wire/queries.js';
import type { Outage } from './outage.js';
import {
  type Candidate,
  DROP_ROUNDS,
  decodeReapRequest,
  OUTAGE_ROUNDS,
  ROUND_ABSENT,
  ROUND_DROP,
  ROUND_DROP_NEW,
  ROUND_HELD,
  ROUND_NO_OLDER,
  ROUND_UNWATCHED,
  ROUNDS,
} from './reap-request.js';
import type { ReapTimes } from './reap-times.js';
import { isReapable } from './reapable.js';
import { ReapingHolds } from './reaping-holds.js';

/** The extra safeguards needed to reap tombstones before the grace period ends. */
export interface EarlyReaping {
  /** Whether this node expects early reaping, and its links are stable (`stable-links.ts`). */
  readonly isAllowed: (isOutage: boolean) => boolean;
  /** Undefined if nothing may be reaped while a node is absent. */
  readonly outage?: Pick<Outage, 'hasInventory' | 'isNew'>;
  /** Called with each key that is reaped while a node is absent. */
  readonly forgetHints?: (address: Address) => void;
  /** Whether this node may be sending its copy of the key to the primaries. */
  readonly isHandingOff: (address: Address) => boolean;
  /** Whether a job uses the key. If it began before the key expired, only the tombstone makes reads wait for it. */
  readonly isLocked: (address: Address) => boolean;
  /** Syncs the store to disk. Resolves with the error if that fails. */
  readonly sync: () => Promise<StoreError | undefined>;
}

export class LocalReaping {
  readonly holds = new ReapingHolds();

  /** For `ageMs`, see `reapingAgeMs`. Without `early`, only tombstones of that age can be reaped. */
  constructor(
    private readonly clock: Clock,
    private readonly hybridClock: HybridClock,
    private readonly replica: Replica,
    private readonly routes: Routes,
    private readonly keyspaces: Keyspaces,
    private readonly counters: Counters,
    private readonly reapTimes: ReapTimes,
    private readonly ageMs: number,
    private readonly early?: EarlyReaping,
    private readonly isCatchingUp: () => boolean = () => false,
  ) {}

  /**
   * Runs one round locally and returns a result per candidate. In a drop round, true means that the key was removed
   * from memory and store.
   */
  async runRound(round: number, partition: Partition, candidates: readonly Candidate[]): Promise<boolean[]> {
    if (round === ROUND_UNWATCHED) return candidates.map(({ address }) => !this.holds.has(address));
    const isOld = round === ROUND_HELD || round === ROUND_DROP;
    // Reaping would make fallbacks drop the old orphans that a catch-up waits for.
    const isRefused =
      !this.#mayReap(partition) ||
      (round !== ROUND_ABSENT && this.isCatchingUp()) ||
      !(isOld || this.early?.isAllowed(OUTAGE_ROUNDS.includes(round)) === true);
    const drops = DROP_ROUNDS.includes(round);
    if (isRefused || (drops && !(await this.#recordReapTime(partition)))) return candidates.map(() => false);
    const answers = await this.#handleAll(round, candidates);
    if (isOld || drops || !answers.includes(true)) return answers;
    // Peers reap the tombstone once this node confirms, so sync first: a power failure must not revert it to an older
    // value. Old tombstones need no sync, because a node whose disk state predates the grace period is validated at
    // startup.
    const fault = await this.early?.sync();
    return fault === undefined ? answers : candidates.map(() => false);
  }

  async #recordReapTime(partition: Partition): Promise<boolean> {
    try {
      await this.reapTimes.record(partition);
      return true;
    } catch (error) {
      if (error instanceof StoreError) return false;
      throw error;
    }
  }

  #handleAll(round: number, candidates: readonly Candidate[]): Promise<boolean[]> {
    return Promise.all(
      candidates.map(
        (candidate) =>
          new Promise<boolean>((resolve) => {
            this.#whenLoaded(candidate, (held) => this.#handleOne(round, candidate, held, resolve));
          }),
      ),
    );
  }

  /** Serves `QUERY_KIND.reap`. */
  readonly answer: QueryResponder = (_from, body, respond) => {
    const request = tryDecode(() => decodeReapRequest(body));
    if (request === undefined || !ROUNDS.includes(request.round) || request.partition >= this.routes.partitionCount) {
      respond(Buffer.alloc(0));
      return;
    }
    const { round, partition, candidates } = request;
    if (OUTAGE_ROUNDS.includes(round) && this.early?.outage?.hasInventory(partition) !== true) respond(Buffer.alloc(0));
    else this.runRound(round, partition, candidates).then((yes) => respond(Buffer.from(yes.map(Number))));
  };

  /** Checked on each replica, because the initiator may not know yet that the partition is moving. */
  #mayReap(partition: Partition): boolean {
    return this.replica.serves(partition) && !this.routes.isMoving(partition, this.keyspaces.ns);
  }

  /** `held` is the local object: null if absent, undefined if it could not be read. */
  #handleOne(
    round: number,
    candidate: Candidate,
    held: Buffer | null | undefined,
    respond: (yes: boolean) => void,
  ): void {
    const { address } = candidate;
    const drops = DROP_ROUNDS.includes(round);
    // A watch that began after the first round has seen this tombstone, and does not need it.
    if (!drops && this.holds.has(address)) {
      respond(false);
      return;
    }
    const isOutage = OUTAGE_ROUNDS.includes(round);
    const isFallback = round === ROUND_ABSENT || round === ROUND_NO_OLDER;
    const isUnsafe =
      (isOutage && this.early?.outage?.isNew(address, held ?? undefined) !== true) ||
      (isFallback && this.early?.isHandingOff(address) !== false);
    if (isUnsafe || (round === ROUND_ABSENT && held !== null)) {
      respond(false);
      return;
    }
    if (held === null && (isFallback || round === ROUND_DROP_NEW)) {
      if (drops) this.early?.forgetHints?.(address);
      respond(this.#isAtRest(address));
      return;
    }
    const isVersion = held != null && versionFingerprint(held) === candidate.fingerprint;
    const isYoung = round !== ROUND_HELD && round !== ROUND_DROP;
    const nowMs = this.clock.nowMs();
    const canReap =
      isVersion &&
      (isYoung
        ? newestLiveSibling(held, nowMs) < 0 && this.#isAtRest(address) && !this.early?.isLocked(address)
        : isReapable(held, nowMs, this.hybridClock, this.ageMs));
    if (!canReap || !drops) respond(canReap);
    else if (!this.#dropOne(candidate, respond)) respond(false);
    else if (isOutage) this.early?.forgetHints?.(address);
  }

  /**
   * Whether the key's state is stored, and its elements have been swept. Until then, only the tombstone's clock keeps
   * them out of a later collection.
   */
  #isAtRest(address: Address): boolean {
    const { replica } = this;
    return replica.isStored(address) && (isElement(address) || replica.elements.knownRows(address) === 0);
  }

  #dropOne({ address, fingerprint }: Candidate, done: (left: boolean) => void): boolean {
    const dropped = this.replica.drop(address, fingerprint, { stored: (failure) => done(failure === undefined) }, true);
    if (dropped) this.counters.reaped_keys++;
    return dropped;
  }

  /** Loads the key if necessary, and calls `callback` in the same tick, while the result is still current. */
  #whenLoaded({ address }: Candidate, callback: (held: Buffer | null | undefined) => void): void {
    const known = this.replica.peek(address);
    if (known !== undefined) callback(known);
    else {
      this.replica.load(address, {
        loaded: (failure, object) => callback(failure === undefined ? (object ?? null) : undefined),
      });
    }
  }
}
