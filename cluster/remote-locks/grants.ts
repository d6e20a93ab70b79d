/**
 * The locks that this node has granted, as leader, to batches that span several nodes. It takes them back only after
 * every reachable node has written or fenced the batch's commit record (`fences.ts`).
 */
import { isDeepStrictEqual } from 'node:util';
import { hiddenBy } from '../collections/element-rows.js';
import { mayHaveRows } from '../collections/key-state.js';
import { awaitsEarlyWrites } from '../executor/early-writes.js';
import { type LockDependencies, LockSet } from '../executor/lock-set.js';
import type { Granted, LockRequest } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import type { Peers } from '../membership/peers.js';
import { COST_MS, expectWork, isLongWork } from '../ports/long-work.js';
import type { Timer } from '../ports/timers.js';
import type { BatchMessage } from '../quorum/batches/batch-message.js';
import type { BatchReplica } from '../quorum/batches/batch-replica.js';
import type { BatchSender } from '../quorum/batches/batch-sender.js';
import type { FinalRow } from '../quorum/write-all.js';
import { isElement } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { incarnationOf } from '../versioning/actor.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { Fences } from './fences.js';
import { FAILED_CHECKS_MAX, GRANT_MS_MAX, GRANTS_CHECK_MS } from './limits.js';

interface Grant {
  readonly owner: NodeId;
  readonly id: number;
  /** The origin node's incarnation, and the monotonic time of the last contact. */
  readonly incarnation: string | undefined;
  lastSeenUs: number;
  readonly locks: LockSet;
  /** The result of the latest request for locks. */
  granted?: Promise<Granted | Failure>;
  /** The origin's counter in that request, which identifies it. */
  asked?: number;
  isGranting: boolean;
  /** The granted objects that are collection headers, by address name. */
  readonly headers: Map<string, ObjectBytes>;
  /** Strict keys have their own commit protocol, which needs no fence. */
  isStrict: boolean;
  isFencing: boolean;
  /** Whether this node has its share of the batch's record, and whether W replicas have every row. */
  isStored: boolean;
  hasQuorum: boolean;
  /** Consecutive checks that found the origin node down. */
  failedChecks: number;
}

export class Grants {
  readonly self: NodeId;
  readonly fences: Fences;
  /** Keyed by `nameOf`. */
  readonly #grants = new Map<string, Grant>();
  #timer: Timer | undefined;

  constructor(
    private readonly deps: LockDependencies,
    private readonly peers: Pick<Peers, 'get' | 'values'>,
    sender: BatchSender,
    witness: Pick<BatchReplica, 'fence' | 'isFenced'>,
  ) {
    this.self = sender.self;
    this.fences = new Fences(sender, witness, peers);
  }

  get hasGrants(): boolean {
    return [...this.#grants.values()].some(({ locks }) => !locks.isEnded);
  }

  /**
   * 'take' and 'next' wait for the locks, and keep their queue position if they are resent. 'add' and 'more' lock only
   * free keys. 'next' and 'more' require that the batch still holds locks here. Resolves to undefined if nothing was
   * locked.
   */
  async lock(
    kind: 'take' | 'next' | 'add' | 'more',
    owner: NodeId,
    id: number,
    wanted: readonly LockRequest[],
    asked: number,
  ): Promise<Granted | Failure | undefined> {
    const known = this.#grants.get(nameOf(owner, id));
    if (known?.isFencing === true || asked < (known?.asked ?? 0)) return undefined;
    const earlier = known?.asked === asked ? known.granted : undefined;
    if (earlier === undefined) {
      if ((kind === 'next' || kind === 'more') && known?.isGranting !== false) return undefined;
      const waits = kind === 'take' || kind === 'next';
      if (!waits && !wanted.every(({ address }) => this.deps.table.isFree(address.name))) return undefined;
    }
    const grant = known ?? this.register(owner, id, new LockSet(this.deps));
    grant.granted = earlier ?? grant.locks.lock(wanted);
    grant.asked = asked;
    grant.lastSeenUs = this.deps.quorum.world.clock.monotonicUs();
    grant.isStrict ||= wanted[0]?.isStrict === true;
    grant.isGranting = true;
    const granted = await grant.granted;
    const unstored = await new Promise<Failure | undefined>((resolve) => {
      if (!awaitsEarlyWrites(this.deps.quorum, wanted, resolve)) resolve(undefined);
    });
    grant.isGranting = false;
    expectWorkFor(grant.locks);
    if ('code' in granted)
      return 'code' in granted && ['NotLeader', 'LeaderGone', 'RowsChanged'].includes(granted.code)
        ? undefined
        : granted;
    for (const { address, object } of granted.keys)
      if (object !== null && mayHaveRows(object)) grant.headers.set(address.name, object);
    return granted.keys.find(({ readFailure }) => readFailure !== undefined)?.readFailure ?? unstored ?? granted;
  }

  /** Registers a grant. Also used for the local locks of this node's own batches. */
  register(owner: NodeId, id: number, locks: LockSet): Grant {
    const grant: Grant = {
      owner,
      id,
      incarnation: this.#incarnationOf(owner),
      lastSeenUs: this.deps.quorum.world.clock.monotonicUs(),
      locks,
      isGranting: false,
      headers: new Map(),
      isStrict: false,
      isFencing: false,
      isStored: false,
      hasQuorum: false,
      failedChecks: 0,
    };
    if (owner !== this.self) locks.onRevoke = () => void this.#takeBack(grant);
    this.#grants.set(nameOf(owner, id), grant);
    this.#watch();
    return grant;
  }

  /** Renews a batch's locks, and resolves to whether it still holds them. */
  async renew(owner: NodeId, id: number): Promise<boolean> {
    const { leaders, world } = this.deps.quorum;
    await leaders.whenReconfirmed();
    const grant = this.#held(owner, id);
    if (grant === undefined || grant.isFencing) return false;
    grant.failedChecks = 0;
    grant.lastSeenUs = world.clock.monotonicUs();
    return true;
  }

  /** The index of the key for which the batch's latest request is queued, or -1. */
  awaitedIndex(owner: NodeId, id: number): number {
    return this.#locksOf(owner, id)?.awaitedIndex ?? -1;
  }

  #locksOf(owner: NodeId, id: number): LockSet | undefined {
    return this.#held(owner, id)?.locks;
  }

  /**
   * HOT PATH. Unlocks the keys of a batch whose record this node has accepted, and of whose rows it has merged
   * `stored`. Returns false if it must keep the locks, because it is no primary of some of their rows.
   */
  recordStored(owner: NodeId, { id, rows, keepsLocks }: BatchMessage, stored: readonly FinalRow[]): boolean {
    const grant = this.#grants.size === 0 ? undefined : this.#held(owner, id);
    if (grant === undefined) return true;
    if (stored.length < rows.length) {
      const names = new Set(grant.locks.names);
      const countLocked = (all: readonly FinalRow[]): number =>
        all.filter(({ address }) => names.has(address.owner.name)).length;
      if (countLocked(stored) < countLocked(rows)) return false;
    }
    for (const row of stored) if (this.#isNewCollection(grant, row)) this.deps.large.sync.invalidate(row.address);
    grant.isStored = true;
    if (keepsLocks !== true || grant.hasQuorum) this.unlock(owner, id);
    return true;
  }

  /**
   * The sender of a record with `keepsLocks` has stopped waiting for its replicas. This node may be one of the slower.
   */
  recordWritten(owner: NodeId, id: number): void {
    const grant = this.#held(owner, id);
    if (grant?.isStored === true) this.unlock(owner, id);
    else if (grant !== undefined) grant.hasQuorum = true;
  }

  /** Only valid if the batch did not write the keys locked here, or this node has all of its rows. */
  unlock(owner: NodeId, id: number): void {
    const locks = this.#locksOf(owner, id);
    this.#grants.delete(nameOf(owner, id));
    // An abandoned lock set unlocks itself once this node has switched to a new actor.
    locks?.unlock();
  }

  /** Unlocks the keys of a batch that was written without this node. */
  async abandon(owner: NodeId, id: number): Promise<void> {
    const locks = this.#locksOf(owner, id);
    this.#grants.delete(nameOf(owner, id));
    if (locks !== undefined) await this.#abandon(locks);
  }

  /** The origin node does not know whether the batch has committed. */
  disowned(owner: NodeId, id: number): void {
    this.#locksOf(owner, id)?.revoke();
  }

  /** Whether the node responds, directly or through a relay. */
  reaches(id: NodeId): boolean {
    return this.peers.get(id)?.reachable() === true || this.deps.quorum.leaders.via(id) !== undefined;
  }

  stop(): void {
    this.#timer?.stop();
  }

  #held(owner: NodeId, id: number): Grant | undefined {
    const grant = this.#grants.get(nameOf(owner, id));
    return grant?.locks.isEnded === false ? grant : undefined;
  }

  /** The origin stages the rows of a new collection on any W replicas, so this node may have only its header. */
  #isNewCollection({ headers }: Grant, { address, object }: FinalRow): boolean {
    if (isElement(address) || !mayHaveRows(object)) return false;
    const nowMs = this.deps.quorum.world.clock.nowMs();
    return !isDeepStrictEqual(hiddenBy(headers.get(address.name) ?? null, nowMs), hiddenBy(object, nowMs));
  }

  #watch(): void {
    const { leaders, world } = this.deps.quorum;
    if (!leaders.isStopped) this.#timer ??= world.timers.every(GRANTS_CHECK_MS, () => this.#check());
  }

  #check(): void {
    for (const [name, grant] of this.#grants) {
      if (grant.locks.isEnded) this.#grants.delete(name);
      else if (!this.#isGone(grant)) grant.failedChecks = 0;
      // Wait for a second check, because a relay to the origin node may be found meanwhile.
      else if (++grant.failedChecks >= FAILED_CHECKS_MAX) void this.#takeBack(grant);
    }
    if (this.#grants.size > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }

  #isGone({ owner, incarnation, lastSeenUs }: Grant): boolean {
    // A restarted node has lost its batches, so their locks are orphaned.
    const isAlive = owner === this.self || (this.reaches(owner) && this.#incarnationOf(owner) === incarnation);
    return !isAlive || this.deps.quorum.world.clock.monotonicUs() - lastSeenUs > GRANT_MS_MAX * 1000;
  }

  #incarnationOf(owner: NodeId): string | undefined {
    const actor = this.peers.get(owner)?.actor();
    return actor && incarnationOf(actor);
  }

  async #takeBack(grant: Grant): Promise<void> {
    const { counters, paths } = this.deps.quorum;
    const { owner, id, locks } = grant;
    if (grant.isFencing || locks.isEnded) return;
    grant.isFencing = true;
    if (!grant.isStrict) await this.fences.fenceEverywhere(owner, id);
    if (locks.isEnded) return;
    counters.transactions_resolved++;
    paths['locks fenced']++;
    // The rows may have been written without this node. Beyond a network partition, they still can be.
    await this.#abandon(locks);
  }

  /** The next holder of the locks must see the rows that were written without this node. */
  async #abandon(locks: LockSet): Promise<void> {
    await this.deps.large.sync.recoverMissedWrites(locks.addresses);
    await locks.abandon();
  }
}

/** Locks are granted in steps, but released in one. */
function expectWorkFor(locks: LockSet): void {
  const ms = locks.names.length * COST_MS.argument;
  if (isLongWork(ms)) expectWork(ms, () => locks.isEnded);
}

function nameOf(owner: NodeId, id: number): string {
  return `${owner} ${id}`;
}
