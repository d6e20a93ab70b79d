/**
 * HOT PATH. The state of one locked key within a batch (unrelated to hash slots): its object and, once a command needs
 * it, its decoded value.
 */

import assert from 'node:assert/strict';
import type { KeyState } from '../collections/data-type.js';
import type { DumpPiece, KeyContext } from '../collections/key-command.js';
import { keyStateOf, mayHaveRows } from '../collections/key-state.js';
import type { LargeKey } from '../collections/large-key.js';
import type { ManyRows } from '../collections/many-rows.js';
import type { OneRow } from '../collections/one-row.js';
import { withoutPendingRows } from '../collections/pending-rows.js';
import type { Writers } from '../collections/rollback-log.js';
import type { Removal, RemovedKey } from '../collections/row-removal.js';
import type { RowSource } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import type { Random } from '../ports/random.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { placementOf } from '../quorum/key-placement.js';
import { TOO_MANY_ACTORS } from '../quorum/put-refusals.js';
import { highestSeen, siblingsRefusal, successorOf } from '../quorum/successor.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { Summary } from '../storage/counts/tally.js';
import { rowOf } from '../types/table.js';
import type { UpdateEnv } from '../updates/update-kind.js';
import type { ActorId } from '../versioning/actor.js';
import { readActor } from '../versioning/actor.js';
import type { ObjectBytes, Written } from '../versioning/codec.js';
import { clockIn } from '../versioning/codec.js';
import { lastDeadlineMs } from '../versioning/deadlines.js';
import { COUNTERS_PER_MS } from '../versioning/hybrid-clock.js';
import { LARGE } from '../versioning/kinds.js';
import type { LargeHeader } from '../versioning/large-collection.js';
import { decodeHeader } from '../versioning/large-collection.js';
import { NO_MARKS } from '../versioning/merging/idle-actors.js';
import type { HiddenRows, RevisedKey, Revision } from '../versioning/merging/revision.js';
import type { Dot, VersionVector } from '../versioning/object.js';
import { hasSeen, joinClocks } from '../versioning/object.js';
import type { Peer } from '../wire/peer.js';
import type { LockedKey } from './locked-key.js';

const POSITIONS_PER_SITE = 4096;
const NO_ROWS: readonly FinalRow[] = [];

export class Slot implements KeyContext, LargeKey, RemovedKey, RevisedKey {
  readonly address: Address;
  /** The database's flush watermark at the leader when it read the key. */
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
  orderLoads = 0;
  summary: Summary | undefined;
  leaderRows: RowSource | undefined;
  clockAtPeers: VersionVector | undefined;
  /** What a deletion of the many-row collection removes. Set only if the key may be written elsewhere. */
  removal: Removal | undefined;
  pieces: Map<string, DumpPiece> | undefined;
  /** Whether the hash was found empty, so that a write must also remove its expired fields. */
  removesExpired = false;
  /** Whether jobs ran on this slot speculatively, before the key was locked. */
  isAssumed = false;
  /** Whether a run has written the key, even one that was rolled back. */
  isWritten = false;
  /** Whether the commit sends the key's object to a write quorum even if it is unchanged. */
  isResent = false;
  /** The wall-clock time of the job that is using the slot. */
  nowMs = 0;
  /** The last run that has listed this slot among those that it uses. */
  listedBy: object | undefined;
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
    this.flushedUpTo = key.absentOrigin?.counter ?? quorum.replica.flushedUpTo(key.address.db);
  }

  /**
   * Whether a deadline that the batch may have written has passed since an earlier job. A large hash would still show
   * the field. Any other value would be replaced before a replica could notice the expiry for its event.
   */
  hasExpiredWrite(sinceMs: number, hasEvents: boolean): boolean {
    const { key, manyRows, nowMs, object } = this;
    const fieldMs = manyRows?.log.firstExpiryMs ?? 0;
    if (fieldMs > sinceMs && fieldMs <= nowMs) return true;
    return hasEvents && object !== null && object !== key.object && lastDeadlineMs(object, nowMs) > sinceMs;
  }

  get remoteLeader(): Peer | undefined {
    return this.leader.peer;
  }

  get actorId(): ActorId {
    this.#actorId ??= readActor(this.key.actor, 0);
    return this.#actorId;
  }

  get rewritesUnchanged(): boolean {
    const { horizon, site } = this.quorum;
    return horizon.isPartitioned || (site.isShared(this.address) && !site.hasHome(this.address));
  }

  get writers(): Writers {
    const { horizon, site } = this.quorum;
    const { isPartitioned } = horizon;
    const isShared = site.isShared(this.address);
    const siteCount = isShared && !site.hasHome(this.address) ? site.count : 1;
    return { site: site.number, siteCount, isPartitioned, mayConflict: isPartitioned || isShared };
  }

  get isSoleWriter(): boolean {
    const { horizon, site } = this.quorum;
    return horizon.isAlone && !site.wasShared(this.address);
  }

  get absentOrigin(): Dot | undefined {
    return this.key.absentOrigin;
  }

  get reapedBefore(): number | undefined {
    const { hybridClock, site } = this.quorum;
    return site.id && Math.max(1, hybridClock.nowUs() - site.tombstoneGraceMs * COUNTERS_PER_MS);
  }

  get hiddenRows(): HiddenRows {
    return this.removal ?? { clock: joinClocks(this.keyClock, this.removableClock), isAwaiting: false };
  }

  /** The tombstones to commit, if the many-row collection has been deleted or replaced. */
  get removedRows(): readonly FinalRow[] {
    return this.removal === undefined || this.isManyRows ? NO_ROWS : this.removal.rows;
  }

  get valueBytesMax(): number {
    return this.quorum.sizes.valueBytesMax;
  }

  get keyAndNameBytesMax(): number | undefined {
    return this.quorum.sizes.keyAndNameBytesMax;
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

  get committed(): KeyState {
    const { address, key, nowMs } = this;
    return this.object === key.object ? this.held : keyStateOf(this.quorum, address, key.object, nowMs);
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

  /** Only if `isManyRows`. */
  get header(): LargeHeader {
    assert(this.held.newest !== undefined, 'a collection has no header');
    return decodeHeader(this.held.newest.value);
  }

  get keyClock(): VersionVector {
    return this.object === null ? NO_MARKS : clockIn(this.object);
  }

  /** The combined vector clock of the element rows. It is complete only after the rows have been verified. */
  get rowClock(): VersionVector {
    const clock = this.leaderRows?.clock() ?? this.quorum.replica.elements.clock(this.address);
    return this.clockAtPeers === undefined ? clock : joinClocks(clock, this.clockAtPeers);
  }

  /** The part of `rowClock` that a deletion may cover. */
  get removableClock(): VersionVector {
    if (!this.quorum.horizon.mayConflict(this.address)) return this.rowClock;
    return withoutPendingRows(this.rowClock, this.key.object, this.actorId, this.nowMs);
  }

  get rowChecksum(): number | undefined {
    return (this.summary ?? this.quorum.replica.elements.knownSummary(this.address))?.sum;
  }

  /** Whether the collection must be converted to many rows, or has too many changes to encode synchronously. */
  commitsSlowly(oneRowElementsMax: number): boolean {
    const { manyRows, oneRow } = this;
    if (oneRow !== undefined)
      return (
        oneRow.deferred !== undefined ||
        (oneRow.isChanged &&
          oneRow.size > oneRowElementsMax &&
          (oneRow.type.name === undefined || rowOf(oneRow.type.name).layout !== 'one row'))
      );
    const syncMax = this.removesExpired ? 0 : this.quorum.thresholds.syncEncodeMax;
    return manyRows !== undefined && manyRows.log.length > syncMax && this.isManyRows;
  }

  /** Whether the header or the rows show recent writes by another site, of which some may not have arrived. */
  awaitsRemoteRows(): boolean {
    const { site } = this.quorum;
    return site.isShared(this.address) && site.mayLackRows(joinClocks(this.keyClock, this.rowClock));
  }

  nextDot(): Dot {
    return { actor: this.actorId, counter: this.quorum.hybridClock.next() };
  }

  revision(dot: Dot, nowMs = this.nowMs): Revision {
    const { settled, prunable, renewable, aheadMs } = this.quorum.horizon.settling(this.address, dot.counter);
    return { settled, prunable, renewable, aheadMs, dot, nowMs, key: this };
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
    return object === undefined
      ? TOO_MANY_ACTORS
      : (siblingsRefusal(object, before, quorum.sizes.objectBytesMax) ?? object);
  }

  updateContext(): UpdateEnv {
    const { keyspaces } = this.quorum;
    return {
      nowMs: this.nowMs,
      newestDecides: keyspaces.ofRow(this.address).reconcile === 'newest',
      revise: () => this.revision(this.nextDot()),
      hasSeen: (dot) => dot.counter <= this.flushedUpTo || hasSeen(this.keyClock, dot),
    };
  }
}
