/**
 * HOT PATH. One write of a row or a group of rows (Dynamo §4.5). The local replica stores the objects, the other
 * primaries receive them, and the write ends when W have acknowledged. The object is its own callback, which saves
 * allocating closures.
 *
 * The next reachable node of the preference list replaces a primary that is unreachable or fails before that, and keeps
 * a hint (Dynamo §4.6, sloppy quorum). If no such fallback is left, the coordinator keeps the hint.
 *
 * While a partition moves, receivers and retiring holders get the objects too (see `tally.ts`). No fallback replaces
 * one that fails; a retiring holder gets hints.
 */

import type { Failure } from '../failure.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import { machineIn, secondMachine } from '../placement/machines.js';
import { type Placement, roleAt } from '../placement/placement.js';
import { countReachable, isReachable } from '../placement/target.js';
import { zoneOf } from '../placement/zones.js';
import type { NodeId } from '../ring/ring.js';
import {
  FSYNC,
  type LoadWaiter,
  REFUSED,
  STORED,
  type StoreResult,
  type WriteWaiter,
} from '../storage/replica/replica.js';
import { isPast } from '../wire/forward-stamp.js';
import { AS_LEADER } from '../wire/limits.js';
import type { Peer, PutHandler } from '../wire/peer.js';
import type { WriteDependencies } from './dependencies.js';
import { type DurabilityPlan, durabilityPlan } from './durability.js';
import { Fallbacks, primaryCoveredLocally } from './fallbacks.js';
import { missingWriters } from './key-placement.js';
import { asPartialWrite, beforeWriting, type WriteQuorumFailure } from './outcome.js';
import { PUT_LEADER_INELIGIBLE, PUT_STORE_FAILED, PUT_STORED } from './put-status.js';
import type { Policy, ReplicateDone, RowPut } from './row-put.js';
import { QUORUM_FAILED, QUORUM_MET, Tally } from './tally.js';
import type { WriteGeneration } from './writes-in-flight.js';
import { FLUSHED, NOT_IN_MEMORY, WrittenObjects } from './written-objects.js';

export class QuorumWrite implements PutHandler, WriteWaiter, LoadWaiter {
  readonly #plan: DurabilityPlan;
  readonly #objects: WrittenObjects;
  readonly #tally: Tally;
  readonly #startedUs: number;
  /** Whether the objects were sent to the other replicas. */
  #sent = false;
  /** Whether this write counts towards the in-flight limit. */
  #isInFlight = false;
  /** Outstanding parts of the local acknowledgement: the objects, and the hints if this node is a fallback. */
  #localWaits = 1;
  /** Whether the synced write that `fsync-one` requires is done, locally or at another replica. */
  #isSynced = false;
  #localFailure: Failure | undefined;
  /** The primary for which this node keeps the objects, if it is not a primary itself. */
  #coveredPrimary: NodeId | undefined;
  #allReachable = false;
  /** Set from when the objects are sent until a new leader is sure to find them. */
  #generation: WriteGeneration | undefined;
  /** Whether this node is not a primary, and a primary is unreachable. */
  #isFallback = false;
  /** Created when the first primary fails. */
  #fallbacks: Fallbacks | undefined;
  /** The primaries that have not stored the objects, if the write lacks a machine. */
  #missedPrimaries: readonly NodeId[] | undefined;
  #finished = false;

  /** All `rows` must have the same replicas and settings (see `replicate.ts`). */
  constructor(
    private readonly node: WriteDependencies,
    private readonly rows: readonly RowPut[],
    private readonly keyspace: KeyspaceRow,
    private placement: Placement,
    private readonly policy: Policy,
    private readonly done: ReplicateDone,
  ) {
    this.#plan = durabilityPlan(keyspace, policy.bulkDurability);
    this.#objects = new WrittenObjects(node, rows, policy);
    this.#tally = new Tally(keyspace.sloppy, keyspace.writeZones);
    this.#startedUs = node.world.clock.monotonicUs();
  }

  get isDecided(): boolean {
    return this.#finished;
  }

  /** Returns false, without side effects, if a key is not in memory. */
  start(): boolean {
    return this.#write(undefined);
  }

  /**
   * Loads the key of a single-row write after `start` returned false, then writes. Writes that wait for the same key
   * keep their order.
   */
  startWhenLoaded(): void {
    this.#enterFlight();
    this.node.replica.load(this.rows[0].address, this);
  }

  loaded(failure: Failure | undefined): void {
    if (failure !== undefined && !this.#replacesDamage(failure)) {
      this.#finish(failure);
      return;
    }
    this.placement = this.node.routes.placement(this.rows[0].address.partition, this.keyspace.n);
    this.#write(null);
  }

  stored(failure: Failure | undefined): void {
    if (this.#localFailure !== undefined) return;
    if (failure !== undefined) {
      this.#localFailure = failure;
      this.#failedLocally(failure);
    } else if (--this.#localWaits === 0) {
      this.#isSynced = true;
      this.#countLocal();
    }
  }

  putReplied(peer: Peer, status: number): void {
    if (status === PUT_STORED && this.#needsZones) this.#countZone(peer.id, this.#fallbacks?.primaryOf.get(peer.id));
    if (status === PUT_STORED && this.#tally.lacksMachine)
      this.#countMachine(peer.id, this.#fallbacks?.primaryOf.get(peer.id));
    if (status === PUT_LEADER_INELIGIBLE) this.#rejectedAsLeader();
    else if (status !== PUT_STORED) this.#missed(peer.id, status === PUT_STORE_FAILED);
    else if (this.#isTransitional(peer.id)) this.#countTransitional();
    else this.#count(true);
  }

  failed(peer: Peer, reason: 'unreachable' | 'timeout' | 'refused'): void {
    this.#objects.disableReuse();
    this.#missed(peer.id, reason !== 'refused');
  }

  /** Implements `start`. If `unknown` is null, a key that is not in memory is treated as missing. */
  #write(unknown: null | undefined): boolean {
    if (!this.#mayWrite()) return true;
    const obstacle = this.#objects.build(unknown);
    if (obstacle === NOT_IN_MEMORY) return false;
    if (obstacle !== undefined) {
      this.#finish(obstacle === FLUSHED ? undefined : obstacle);
      return true;
    }
    // Checked after the versions were issued, or a stall could make them newer than the origin's retry.
    if (this.policy.notAfterUs !== undefined && isPast(this.policy.notAfterUs, this.node)) {
      this.#finish({ code: 'WriteQuorumNotMet', answered: 0, needed: this.#w, attempted: false });
      return true;
    }
    const result = this.#objects.writeLocally(this.#plan.local, this);
    if (result === undefined) return false;
    this.#enterFlight();
    this.#wroteLocally(result);
    return true;
  }

  /**
   * A put without a context replaces a damaged row that no other node holds. Otherwise the key could never be written
   * again.
   */
  #replacesDamage(failure: Failure): boolean {
    const isDamage = failure.code === 'StoreFailed' && failure.isCorruption === true;
    const { n, retiring, isPrimary } = this.placement;
    const replaces = isDamage && this.rows[0].context === undefined && isPrimary && n + retiring === 1;
    // The lost row may have had dots of this actor.
    if (replaces) this.node.identity.requireNewEpoch();
    return replaces;
  }

  /** One rejection fails the write: the new leader may already have read the keys. */
  #rejectedAsLeader(): void {
    this.node.leaders.writeRejected();
    this.#tally.discard();
    this.#leaveFlight();
    const answered = this.#tally.successes;
    const isLedElsewhere = true;
    if (this.#finished) this.#releaseIfIdle();
    else this.#finish({ code: 'WriteQuorumNotMet', answered, needed: this.#w, attempted: true, isLedElsewhere });
  }

  /** The durability byte of the request, with the flag that marks a leader's write. */
  get #durabilityByte(): number {
    const { remote } = this.#plan;
    return this.policy.asLeader === true ? remote | AS_LEADER : remote;
  }

  #enterFlight(): void {
    if (this.#isInFlight) return;
    this.#isInFlight = true;
    this.node.counters.coordinated_puts += this.rows.length;
    this.node.writes.begin(this.#objects.valueBytes);
  }

  /** Releases the objects once the write has ended and no response is outstanding. */
  #releaseIfIdle(): void {
    if (this.#tally.outstanding > 0) return;
    this.#leaveGeneration();
    this.#objects.release();
  }

  #leaveGeneration(): void {
    const generation = this.#generation;
    if (generation === undefined) return;
    this.#generation = undefined;
    if (this.node.leases.isActive) this.#settle();
    this.node.writes.complete(generation);
  }

  /** A `lastReplica` was counted before it had the objects. */
  #settle(): void {
    const { n, written } = this.placement;
    const needed = this.policy.lastReplica === undefined ? this.#w : n;
    if (this.#fallbacks !== undefined || written > n || this.#tally.successes < needed) return;
    for (let at = 0; at < this.rows.length; at++) this.node.leases.settle(this.rows[at].address, this.#objects.all[at]);
  }

  /** Whether enough nodes are reachable. If not, this ends the write. */
  #mayWrite(): boolean {
    const { targets, n, isPrimary, isOwn } = this.placement;
    const w = this.#w;
    const primaries = countReachable(targets, 0, n);
    this.#tally.expectMachines(secondMachine(this.placement, this.keyspace));
    const mayLack = primaries < w || this.#needsZones || (primaries < n && this.#tally.lacksMachine);
    const missing = mayLack ? missingWriters(this.placement, this.keyspace) : undefined;
    if (missing !== undefined) {
      this.#finish(missing);
      return false;
    }
    this.#allReachable = primaries === n;
    if (!isPrimary) {
      this.#isFallback = primaries < n;
      if (this.#isFallback || !isOwn) this.#coveredPrimary = primaryCoveredLocally(this.placement, this.#needsZones);
    }
    return true;
  }

  /** Sends the objects to the other replicas, unless the local replica has rejected them. */
  #wroteLocally(status: StoreResult): void {
    this.#tally.expect(1);
    // If the local replica has rejected the objects, no other node may have them. This actor's next dot for the key
    // would claim to have seen this one, and merges would drop it.
    if (status !== REFUSED || this.policy.mustReplicate === true) {
      this.policy.versioned?.(this.#objects.all[0]);
      // The local replica counts once the hints are as durable as the objects.
      if (this.#coveredPrimary !== undefined)
        this.#localWaits += this.#objects.keepHints(this.#coveredPrimary, this.#plan.local, this);
      this.#send();
    }
    if (status !== REFUSED) this.policy.storedLocally?.(this.rows.length);
    else if (this.#sent) for (const { address } of this.rows) this.node.leases.giveUp(address);
    if (status === STORED) this.stored(undefined);
  }

  #finish(failure: Failure | undefined): void {
    this.#finished = true;
    // Also count writes that were rejected before they started.
    if (!this.#isInFlight) this.node.counters.coordinated_puts += this.rows.length;
    // Without its last replica, the write has a quorum only once the others have responded.
    if (this.policy.lastReplica === undefined) this.#leaveGeneration();
    const nowUs = this.node.world.clock.monotonicUs();
    const us = nowUs - this.#startedUs;
    this.node.writes.recordLatency(us, nowUs);
    this.#leaveFlight();
    if (failure?.code === 'StoreFailed' && !this.#sent && this.policy.onStoreFailure !== undefined) {
      this.policy.onStoreFailure(this.rows, failure, this.done);
      return;
    }
    if (failure?.code === 'WriteQuorumNotMet') this.node.counters.write_quorum_failures++;
    this.node.putLatency.record(us);
    if (this.#sent) this.done(failure && asPartialWrite(failure), this.#objects.all);
    else this.done(failure && beforeWriting(failure), []);
    this.#releaseIfIdle();
  }

  #send(): void {
    this.#sent = true;
    this.#generation = this.node.writes.track();
    const { targets, n, written, isOwn } = this.placement;
    // The tally already includes the pending local response.
    this.#tally.expect(isOwn ? written - 1 : written);
    if (written > n) this.#tally.awaitTransitional(countReachable(targets, n, written));
    for (let position = 0; position < written; position++) {
      const target = targets[position];
      if (target?.peer === undefined) continue;
      const { id, peer } = target;
      if (peer === this.policy.lastReplica) this.putReplied(peer, PUT_STORED);
      else if (!((position < n && this.#allReachable) || peer.reachable())) this.#missed(id, true);
      else this.#objects.send(peer, this, this.#durabilityByte);
    }
  }

  /**
   * A node has not stored the objects. Until W is reached, a fallback replaces it. `failed` is false if the node only
   * rejected this request, for example under load; a fallback is then used only if W cannot be reached without it.
   */
  #missed(id: NodeId, failed: boolean): void {
    this.node.site.onMissed(id);
    const primary = this.#fallbacks?.primaryOf.get(id) ?? id;
    const { targets } = this.placement;
    const position = targets.findIndex((target) => target.id === primary);
    const role = roleAt(this.placement, position);
    if (role === 'primary' && this.#tally.lacksMachine)
      this.#missedPrimaries = [...(this.#missedPrimaries ?? []), primary];
    if (primary !== this.#coveredPrimary && role !== 'receiver') {
      const needed = role !== 'retiring' && (failed || this.#needsZones || this.#tally.attainable - 1 < this.#w);
      if (needed && !this.#finished && this.keyspace.sloppy && this.#sendToFallback(primary)) return;
      // Hints are only for nodes that are down; anti-entropy repairs a slow node. A retiring holder gets them because
      // it becomes a primary again at once if the ring changes back. A receiver needs none: it fetches the whole
      // partition.
      if (!isReachable(targets[position])) for (const { address } of this.rows) this.node.hints.note(primary, address);
    }
    this.#count(false);
  }

  #sendToFallback(primary: NodeId): boolean {
    this.#fallbacks ??= new Fallbacks(this.placement, this.#needsZones);
    const peer = this.#fallbacks.take(primary);
    if (peer === undefined) return false;
    this.node.counters.stand_ins++;
    this.#objects.send(peer, this, this.#durabilityByte, primary);
    return true;
  }

  /**
   * If all nodes have responded and the loss of one machine could lose the objects, sends them to a further fallback.
   */
  #trySecondMachine(): boolean {
    const { lacksMachine, outstanding, successes } = this.#tally;
    if (!lacksMachine || outstanding > 0 || successes < this.#w) return false;
    if (this.#missedPrimaries === undefined || !this.keyspace.sloppy) return false;
    this.#fallbacks ??= new Fallbacks(this.placement, this.#needsZones);
    const next = this.#fallbacks.takeForMachine(this.#missedPrimaries, this.#tally.copies);
    if (next === undefined) return false;
    this.#tally.expect(1);
    this.node.counters.stand_ins++;
    this.#objects.send(next.peer, this, this.#durabilityByte, next.primary);
    return true;
  }

  /** Whether the node is receiving the partition, or is a former primary that still holds it. */
  #isTransitional(id: NodeId): boolean {
    const { targets, n, written } = this.placement;
    for (let position = n; position < written; position++) if (targets[position]?.id === id) return true;
    return false;
  }

  /** The local store has failed; other replicas may still store the objects. */
  #failedLocally(failure: Failure): void {
    if (!this.#sent) {
      if (!this.#finished) this.#finish(failure);
      return;
    }
    if (this.#plan.localRequired && !this.#finished) this.#syncElsewhere(failure);
    const { targets, ownPosition } = this.placement;
    const own = targets[ownPosition];
    if (own === undefined || this.#coveredPrimary !== undefined) this.#count(false);
    else this.#missed(own.id, true);
  }

  /** For `fsync-one`: sends the objects again to one replica after the other, until one has synced them. */
  #syncElsewhere(failure: Failure): void {
    const { targets, written } = this.placement;
    const holders = targets.flatMap(({ id, peer }, position) =>
      peer?.reachable() === true && (position < written || this.#fallbacks?.primaryOf.has(id)) ? [peer] : [],
    );
    // The write waits for this response, which does not count towards W.
    this.#tally.expect(1);
    this.#objects.disableReuse();
    const end = (synced: boolean): void => {
      this.#isSynced = synced;
      if (!synced && !this.#finished) this.#finish(failure);
      this.#count(false);
    };
    const putReplied = (_peer: Peer, status: number): void => (status === PUT_STORED ? end(true) : tryNext());
    const tryNext = (): void => {
      const peer = holders.shift();
      if (peer === undefined) end(false);
      else this.#objects.send(peer, { putReplied, failed: tryNext }, FSYNC);
    };
    tryNext();
  }

  #count(acknowledged: boolean): void {
    if (acknowledged) this.#tally.count();
    else this.#tally.discard();
    this.#decide();
  }

  /** Frees in-flight capacity once the client and all peers are done. The local replica bounds its own backlog. */
  #leaveFlight(): void {
    if (!this.#isInFlight || !this.#finished) return;
    const own = this.#localWaits > 0 && this.#localFailure === undefined ? 1 : 0;
    if (this.#sent && this.#tally.outstanding > own) return;
    this.#isInFlight = false;
    this.node.writes.end(this.#objects.valueBytes);
  }

  /**
   * A fallback's own replica does not count while all primaries are reachable, because no later read would include it.
   */
  #countLocal(): void {
    const { isPrimary, isOwn, ownPosition, targets } = this.placement;
    if (this.#needsZones && ownPosition >= 0 && (isOwn || this.#isFallback))
      this.#countZone(targets[ownPosition].id, isOwn ? undefined : this.#coveredPrimary);
    if (this.#tally.lacksMachine && ownPosition >= 0 && (isOwn || this.#isFallback))
      this.#countMachine(targets[ownPosition].id, isOwn ? undefined : this.#coveredPrimary);
    if (isOwn && !isPrimary) this.#countTransitional();
    else this.#count(isPrimary || this.#isFallback);
  }

  /**
   * A fallback deletes its objects once the primary that it `replaces` has them, so it counts only if both share a
   * zone.
   */
  #countZone(id: NodeId, replaces: NodeId | undefined): void {
    const zone = zoneOf(this.placement, id);
    if (replaces === undefined || zone === zoneOf(this.placement, replaces)) this.#tally.countZone(zone);
  }

  #countMachine(id: NodeId, replaces = id): void {
    this.#tally.countMachine(machineIn(this.placement, id), machineIn(this.placement, replaces));
  }

  #countTransitional(): void {
    this.#tally.countTransitional();
    this.#decide();
  }

  #decide(): void {
    this.#leaveFlight();
    if (this.#finished) {
      this.#releaseIfIdle();
      return;
    }
    if (this.policy.merges === true && this.#localWaits > 0 && this.#localFailure === undefined) return;
    if (this.#trySecondMachine()) return;
    const w = this.#w;
    const verdict = this.#tally.verdict(w);
    if (verdict === QUORUM_MET && (this.#isSynced || !this.#plan.localRequired)) {
      if (!this.#awaitsRecall()) this.#finish(undefined);
    } else if (verdict === QUORUM_FAILED || this.#tally.outstanding === 0) {
      // A local store failure is more informative than the number of acknowledgements.
      this.#finish(this.#localFailure ?? { code: 'WriteQuorumNotMet', ...this.#shortfall(), attempted: true });
    }
  }

  /** The other responses may all come from fallbacks, which know of no lease. */
  #awaitsRecall(): boolean {
    const { leaseGrants } = this.node;
    if (!leaseGrants.isRecallingAny) return false;
    for (const { address } of this.rows) {
      if (!leaseGrants.isRecalling(address.partition)) continue;
      leaseGrants.afterRecalls([address], this.#decide.bind(this));
      return true;
    }
    return false;
  }

  /** What a failed write lacks: replicas, zones or machines. */
  #shortfall(): Omit<WriteQuorumFailure, 'code' | 'attempted'> {
    const { successes, zones, zonesNeeded, lacksMachine } = this.#tally;
    if (successes >= this.#w && zones < zonesNeeded) return { answered: zones, needed: zonesNeeded, countsZones: true };
    if (successes >= this.#w && lacksMachine) return { answered: 1, needed: 2, countsMachines: true };
    return { answered: successes, needed: this.#w };
  }

  get #needsZones(): boolean {
    return this.#tally.zonesNeeded > 0;
  }

  /** The W of the keyspace, but at most the number of primaries. */
  get #w(): number {
    return Math.min(this.keyspace.w, this.placement.n);
  }
}
