/**
 * HOT PATH. The state of one locked key within a batch (unrelated to hash slots): its object and, once a command needs
 * it, its decoded value.
 */

import type { KeyState } from '../collections/data-type.js';
import type { KeyContext } from '../collections/key-command.js';
import { keyStateOf, mayHaveRows } from '../collections/key-state.js';
import type { LargeKey } from '../collections/large-collections.js';
import type { ManyRows } from '../collections/many-rows.js';
import type { OneRow } from '../collections/one-row.js';
import type { RowSource } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import type { Random } from '../ports/random.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { placementOf } from '../quorum/key-placement.js';
import { TOO_MANY_ACTORS } from '../quorum/put-refusals.js';
import { highestSeen, siblingsRefusal, successorOf } from '../quorum/successor.js';
import type { Address } from '../ring/address.js';
import type { Summary } from '../storage/counts/tally.js';
import type { UpdateEnv } from '../updates/update-kind.js';
import type { ActorId } from '../versioning/actor.js';
import { readActor } from '../versioning/actor.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { clockIn } from '../versioning/codec.js';
import type { Written } from '../versioning/encoded.js';
import { COUNTERS_PER_MS } from '../versioning/hybrid-clock.js';
import { LARGE } from '../versioning/kinds.js';
import type { Dot, VersionVector } from '../versioning/object.js';
import { joinClocks } from '../versioning/object.js';
import type { SiteId } from '../versioning/site-groups.js';
import type { Peer } from '../wire/peer.js';
import type { LockedKey } from './locked-key.js';

const POSITIONS_PER_SITE = 4096;

export class Slot implements KeyContext, LargeKey {
  readonly address: Address;
  readonly flushedUpTo: number;
  /** The key's object, including the batch's writes except those still in a decoded value's log. */
  object: ObjectBytes | null;
  /** The decoded form of `object`. Never an empty collection. */
  oneRow: OneRow | undefined;
  /**
   * The many-row collection that the key held when it was locked. It is the key's value only while `isManyRows` is
   * true.
   */
  manyRows: ManyRows | undefined;
  summary: Summary | undefined;
  leaderRows: RowSource | undefined;
  clockAtPeers: VersionVector | undefined;
  /** Whether jobs ran on this slot speculatively, before the key was locked. */
  isAssumed = false;
  /** The wall-clock time of the job that is using the slot. */
  nowMs = 0;
  #actorId: ActorId | undefined;
  #position = -1;
  #held: KeyState | undefined;
  #heldOf: ObjectBytes | null = null;
  /** The last result of `current`. */
  #encoded: { readonly live: OneRow; readonly version: number; readonly object: ObjectBytes } | undefined;

  constructor(
    private readonly quorum: QuorumDependencies,
    readonly key: LockedKey,
    readonly leader: Target,
    /** False if the key was locked only to be overwritten. */
    readonly isRead: boolean,
  ) {
    this.address = key.address;
    this.object = key.object;
    this.summary = key.summary;
    this.flushedUpTo = quorum.replica.flushedUpTo(key.address.db);
  }

  get remoteLeader(): Peer | undefined {
    return this.leader.peer;
  }

  get actorId(): ActorId {
    this.#actorId ??= readActor(this.key.actor, 0);
    return this.#actorId;
  }

  get siteId(): SiteId | undefined {
    return this.quorum.site.id;
  }

  get random(): Random {
    return this.quorum.world.random;
  }

  get position(): number {
    return this.quorum.site.number * POSITIONS_PER_SITE + this.leaderPosition;
  }

  get leaderPosition(): number {
    if (this.#position < 0) {
      const { targets } = placementOf(this.quorum, this.address);
      this.#position = Math.max(
        0,
        targets.findIndex(({ id }) => id === this.leader.id),
      );
    }
    return this.#position;
  }

  /** Whether the key's database was flushed after the key was locked. If so, the slot's writes must be dropped. */
  get isFlushed(): boolean {
    return this.flushedUpTo !== this.quorum.replica.flushedUpTo(this.address.db);
  }

  /** The decoded state of `object` at `nowMs`. */
  get held(): KeyState {
    if (this.#held === undefined || this.#heldOf !== this.object || this.#held.nowMs !== this.nowMs) {
      this.#held = keyStateOf(this.quorum, this.address, this.object, this.nowMs);
      this.#heldOf = this.object;
    }
    return this.#held;
  }

  /** Whether `oneRow` was decoded for an earlier job, and the key or one of its elements may have expired since. */
  get mayShowExpired(): boolean {
    const live = this.oneRow;
    if (live === undefined || live.held.nowMs === this.nowMs) return false;
    const expiryMs = live.held.newest?.expiryMs ?? 0;
    return live.log.hasExpiries || (expiryMs !== 0 && expiryMs <= this.nowMs);
  }

  get isManyRows(): boolean {
    const { object } = this;
    return object !== null && mayHaveRows(object) && this.held.newest?.kind === LARGE;
  }

  /** The combined vector clock of the element rows. It is complete only after the rows have been verified. */
  get rowClock(): VersionVector {
    const clock = this.leaderRows?.clock() ?? this.quorum.replica.elements.clock(this.address);
    return this.clockAtPeers === undefined ? clock : joinClocks(clock, this.clockAtPeers);
  }

  get rowChecksum(): number | undefined {
    return (this.summary ?? this.quorum.replica.elements.knownSummary(this.address))?.sum;
  }

  /** Whether the collection must be converted to many rows, or has too many changes to encode synchronously. */
  commitsSlowly(oneRowElementsMax: number): boolean {
    const { manyRows, oneRow } = this;
    if (oneRow !== undefined)
      return oneRow.deferred !== undefined || (oneRow.isChanged && oneRow.size > oneRowElementsMax);
    return manyRows !== undefined && manyRows.log.length > this.quorum.thresholds.syncEncodeMax && this.isManyRows;
  }

  /** Whether the header or the rows show recent writes by another site, of which some may not have arrived. */
  awaitsRemoteRows(): boolean {
    const { site } = this.quorum;
    return (
      site.isShared(this.address) &&
      this.object !== null &&
      site.mayLackRows(joinClocks(clockIn(this.object), this.rowClock))
    );
  }

  nextDot(): Dot {
    return { actor: this.actorId, counter: this.quorum.hybridClock.next() };
  }

  /** Returns the object with all of the batch's writes applied. The decoded value is kept. */
  current(): ObjectBytes | null | Failure {
    const live = this.oneRow;
    live?.copyDeferred();
    if (live === undefined || !live.isChanged) return this.object;
    const { version } = live.log;
    if (this.#encoded?.live === live && this.#encoded.version === version) return this.#encoded.object;
    const object = this.successor(this.object, undefined, [live.encode()], live.lastDot.counter);
    if (!('code' in object)) this.#encoded = { live, version, object };
    return object;
  }

  /**
   * Returns the object that results from a write under the leader's actor. `counter` may be given for a single value,
   * and defaults to a new counter.
   */
  successor(
    before: ObjectBytes | null,
    context: VersionVector | undefined,
    written: readonly Written[],
    counter?: number,
  ): ObjectBytes | Failure {
    const quorum = this.quorum;
    if (context !== undefined) quorum.hybridClock.observe(highestSeen(context));
    const object = successorOf(quorum, before, context, written, this.key.actor, undefined, counter);
    return object === undefined ? TOO_MANY_ACTORS : (siblingsRefusal(object, before, quorum.objectBytesMax) ?? object);
  }

  updateContext(): UpdateEnv {
    const { hybridClock, keyspaces, site } = this.quorum;
    return {
      nowMs: this.nowMs,
      newestDecides: keyspaces.ofRow(this.address).reconcile === 'newest',
      actor: this.actorId,
      absentEpoch: this.key.absentEpoch,
      site: site.id && {
        id: site.id,
        reapedBefore: Math.max(1, hybridClock.nowUs() - site.tombstoneGraceMs * COUNTERS_PER_MS),
      },
      elementsSeen: () => this.rowClock,
    };
  }
}
