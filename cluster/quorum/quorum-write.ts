/**
 * HOT PATH. One write of one row, or of a group of rows (Dynamo §4.5): the own replica takes the objects, the other
 * primaries are sent them, and the write ends when W have acknowledged. It is its own callback everywhere.
 *
 * A primary that can't be reached or fails before that is stood in for by the next reachable node of the preference list,
 * which keeps a hint (Dynamo §4.6, sloppy quorum). Where no such node is left, the coordinator keeps the hint.
 *
 * While a partition moves, those that are to hold it and those that are to hold it no longer are sent the objects too. The
 * write ends when W and one for each of these that can be reached have acknowledged: see `placement.ts`. One that fails is
 * left out; one that still holds the keys gets hints.
 */

import type { Failure } from '../failure.js';
import type { KeyspaceRow } from '../keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import { countReachable, isReachable } from '../placement/target.js';
import { FSYNC, type LoadWaiter, REFUSED, STORED, type StoreAnswer, type WriteWaiter } from '../replica/replica.js';
import type { NodeId } from '../ring/ring.js';
import { isPast } from '../wire/forward-stamp.js';
import { AS_LEAD } from '../wire/limits.js';
import type { Peer, ReplyHandler } from '../wire/peer.js';
import type { WriteDependencies } from './dependencies.js';
import { type DurabilityPlan, durabilityPlan, ENOUGH, putVerdict, TOO_FEW } from './durability.js';
import { Fallbacks, primaryCoveredLocally } from './fallbacks.js';
import { beforeWriting, ofPart } from './outcome.js';
import { PUT_LEADER_INELIGIBLE, PUT_STORE_FAILED, PUT_STORED, PUT_STORED_WITH_MORE } from './put-status.js';
import type { Policy, ReplicateDone, RowPut } from './row-put.js';
import { SyncElsewhere } from './sync-elsewhere.js';
import type { WriteAge } from './writes-in-flight.js';
import { FLUSHED, NOT_IN_MEMORY, WrittenObjects } from './written-objects.js';

export class QuorumWrite implements ReplyHandler, WriteWaiter, LoadWaiter {
  readonly #node: WriteDependencies;
  readonly #rows: readonly RowPut[];
  readonly #keyspace: KeyspaceRow;
  readonly #policy: Policy;
  readonly #done: ReplicateDone;
  readonly #plan: DurabilityPlan;
  readonly #objects: WrittenObjects;
  #placement: Placement;
  /** Answers that are to come. */
  #outstanding = 0;
  /** Whether the own replica took the objects, so that the others were sent them. */
  #sent = false;
  readonly #startedUs: number;
  /** How many primaries hold the object and nothing beside it, as far as they say. */
  #agreeing = 1;
  /** Whether this counts among the writes under way. */
  #inRoom = false;
  /** Acknowledgements of primaries, and of nodes that stand in for them. */
  #acknowledged = 0;
  /** Acknowledgements of receivers and retiring holders, and how many of these could be reached. */
  #acknowledgedBeside = 0;
  #reachableBeside = 0;
  /**
   * How many parts of the own acknowledgement are missing: the objects, and hints if this node stands in for another.
   */
  #localWaits = 1;
  /** Whether the synced copy that `durability` needs besides the W is safe: the own copy, or one in its place. */
  #requiredSafe = false;
  #localFailure: Failure | undefined;
  /** The primary that this node stands in for, if it is not a primary. */
  #ownFor: NodeId | undefined;
  #allReachable = false;
  /** Since its objects are on their way. */
  #age: WriteAge | undefined;
  /** Whether this node is not a primary, while a primary can't be reached. */
  #standsIn = false;
  /** Exists only if a primary has failed. */
  #standIns: Fallbacks | undefined;
  #finished = false;

  /** Several rows must be a group whose nodes all take them in one step. */
  constructor(
    node: WriteDependencies,
    rows: readonly RowPut[],
    keyspace: KeyspaceRow,
    placement: Placement,
    policy: Policy,
    done: ReplicateDone,
  ) {
    this.#node = node;
    this.#rows = rows;
    this.#keyspace = keyspace;
    this.#placement = placement;
    this.#policy = policy;
    this.#done = done;
    this.#plan = durabilityPlan(keyspace, policy.loose);
    this.#objects = new WrittenObjects(node, rows, policy);
    this.#startedUs = node.world.clock.monotonicUs();
  }

  /** Returns false if nothing has happened, because a key is not in memory. */
  start(): boolean {
    return this.#write(undefined);
  }

  /** For one row, after `start` has returned false. Writes of one key that wait so keep their order. */
  startWhenLoaded(): void {
    this.#enterRoom();
    this.#node.replica.load(this.#rows[0].address, this);
  }

  loaded(failure: Failure | undefined): void {
    if (failure !== undefined && !this.#replacesDamage(failure)) {
      this.#finish(failure);
      return;
    }
    this.#placement = this.#node.routes.placement(this.#rows[0].address.partition, this.#keyspace.n);
    this.#write(null);
  }

  stored(failure: Failure | undefined): void {
    if (this.#localFailure !== undefined) return;
    if (failure !== undefined) {
      this.#localFailure = failure;
      this.#failedHere(failure);
    } else if (--this.#localWaits === 0) {
      this.#requiredSafe = true;
      this.#countOwn();
    }
  }

  putReplied(peer: Peer, status: number): void {
    if (status === PUT_LEADER_INELIGIBLE) {
      this.#refusedAsLead();
      return;
    }
    if (status === PUT_STORED && this.#standIns === undefined) this.#agreeing++;
    if (status !== PUT_STORED && status !== PUT_STORED_WITH_MORE) this.#missed(peer.id, status === PUT_STORE_FAILED);
    else if (this.#isBeside(peer.id)) this.#countBeside();
    else this.#count(true);
  }

  failed(peer: Peer, reason: 'unreachable' | 'timeout' | 'refused'): void {
    this.#objects.mayBeInFlight();
    this.#missed(peer.id, reason !== 'refused');
  }

  getReplied(): void {
    throw new Error('a put was answered as a get');
  }

  forwardReplied(): void {
    throw new Error('a put was answered as a forwarded request');
  }

  /** As `start`. `unknown`: what a key that is not in memory counts as. */
  #write(unknown: null | undefined): boolean {
    if (!this.#mayWrite()) return true;
    const obstacle = this.#objects.make(unknown, this.#placement.isPrimary);
    if (obstacle === NOT_IN_MEMORY) return false;
    if (obstacle !== undefined) {
      this.#finish(obstacle === FLUSHED ? undefined : obstacle);
      return true;
    }
    const answer = this.#objects.writeHere(this.#plan.local, this);
    if (answer === undefined) return false;
    this.#enterRoom();
    this.#wroteHere(answer);
    return true;
  }

  /** No other node can tell what is damaged here, and the put replaces whatever it was: else nobody could write the key any more. */
  #replacesDamage(failure: Failure): boolean {
    const isDamage = failure.code === 'StoreFailed' && failure.isDamage === true;
    const replaces = isDamage && this.#rows[0].context === undefined && this.#placement.targets.length === 1;
    // This actor may have written what is lost.
    if (replaces) this.#node.identity.objectsLeave();
    return replaces;
  }

  /** One refusal is enough: whoever leads the keys now may have read them already. */
  #refusedAsLead(): void {
    this.#node.leads.wasRefused();
    this.#answered();
    const answered = this.#acknowledged + this.#acknowledgedBeside;
    const isLedElsewhere = true;
    if (this.#finished) this.#settledBehind();
    else this.#finish({ code: 'WriteQuorumNotMet', answered, needed: this.#w, attempted: true, isLedElsewhere });
  }

  /** What a peer hears of the durability, and of who writes. */
  get #safety(): number {
    const { remote } = this.#plan;
    return this.#policy.asLeader === true ? remote | AS_LEAD : remote;
  }

  /** The write counts among those under way. */
  #enterRoom(): void {
    if (this.#inRoom) return;
    this.#inRoom = true;
    this.#node.counters.coordinated_puts += this.#rows.length;
    this.#node.writes.begin(this.#objects.valueBytes);
  }

  /** Something has been answered, or given up, behind the end. */
  #settledBehind(): void {
    if (this.#outstanding === 0) this.#objects.release();
  }

  /** Whether enough nodes can be reached, and it is not too late. If not, the write has ended. */
  #mayWrite(): boolean {
    const { sloppy } = this.#keyspace;
    const { targets, n, isPrimary, isOwn } = this.#placement;
    const w = this.#w;
    const primaries = countReachable(targets, 0, n);
    const reachable = primaries < w && sloppy ? countReachable(targets, 0, targets.length) : primaries;
    const { notAfterUs } = this.#policy;
    if (reachable < w || (notAfterUs !== undefined && isPast(notAfterUs, this.#node))) {
      this.#finish({ code: 'WriteQuorumNotMet', answered: reachable < w ? reachable : 0, needed: w, attempted: false });
      return false;
    }
    this.#allReachable = primaries === n;
    if (!isPrimary) {
      this.#standsIn = primaries < n;
      if (this.#standsIn || !isOwn) this.#ownFor = primaryCoveredLocally(targets, n);
    }
    return true;
  }

  /** The own replica has answered so. The others are sent the objects, unless it has refused them. */
  #wroteHere(status: StoreAnswer): void {
    this.#outstanding = 1;
    // If the own replica has refused the objects, no other node may have them. This actor's next dot for the key would
    // claim to have seen this one, and merges would drop it.
    if (status !== REFUSED || this.#policy.isDue === true) {
      // The own copy counts once the hints are as safe as the objects.
      if (this.#ownFor !== undefined) this.#localWaits += this.#objects.keepHints(this.#ownFor, this.#plan.local, this);
      this.#send();
    }
    if (status === STORED) this.stored(undefined);
  }

  #finish(failure: Failure | undefined): void {
    this.#finished = true;
    // A write that is refused before it begins counts too.
    if (!this.#inRoom) this.#node.counters.coordinated_puts += this.#rows.length;
    if (this.#age !== undefined) this.#node.writes.isAnswered(this.#age);
    this.#age = undefined;
    const nowUs = this.#node.world.clock.monotonicUs();
    const us = nowUs - this.#startedUs;
    this.#node.writes.took(us, nowUs);
    this.#leaveRoom();
    if (failure?.code === 'StoreFailed' && !this.#sent && this.#policy.elsewhere !== undefined) {
      this.#policy.elsewhere(this.#rows, failure, this.#done);
      return;
    }
    if (failure?.code === 'WriteQuorumNotMet') this.#node.counters.write_quorum_failures++;
    this.#node.putLatency.record(us);
    const isAgreed = this.#agreeing >= Math.min(this.#keyspace.r, this.#placement.n);
    if (this.#sent) this.#done(failure && ofPart(failure), this.#objects.all, isAgreed);
    else this.#done(failure && beforeWriting(failure), [], false);
    this.#settledBehind();
  }

  #send(): void {
    this.#sent = true;
    this.#age = this.#node.writes.awaits();
    const { onlyHere, heldBy, compares } = this.#policy;
    if (onlyHere === true) return;
    const { targets, n, written, isOwn } = this.#placement;
    // All are counted before the first is asked, because a peer may answer during the call.
    this.#outstanding = isOwn ? written : written + 1;
    if (written > n) this.#reachableBeside = countReachable(targets, n, written);
    for (let place = 0; place < written; place++) {
      const target = targets[place];
      if (target?.peer === undefined) continue;
      const { id, peer } = target;
      if (!((place < n && this.#allReachable) || peer.reachable())) this.#missed(id, true);
      else if (id === heldBy) this.putReplied(peer, PUT_STORED);
      else this.#objects.send(peer, this, this.#safety, compares === true);
    }
  }

  /**
   * A node has not taken the objects. While W is not reached, another one stands in. `failed`: the node can't be relied
   * on at all now. If it has only refused this request, a stand-in is used only when necessary.
   */
  #missed(id: NodeId, failed: boolean): void {
    const primary = this.#standIns?.meantFor(id) ?? id;
    if (primary !== this.#ownFor && !this.#isReceiver(primary)) {
      const needed = !this.#isBeside(primary) && (failed || this.#acknowledged + this.#outstanding - 1 < this.#w);
      if (needed && !this.#finished && this.#keyspace.sloppy && this.#standIn(primary)) return;
      // Hints are only for nodes that are down. Anti-entropy brings a slow node what it missed. A retiring holder still
      // says that it holds the key, and becomes a primary at once if the ring wants it again. A receiver makes sure
      // that it has everything.
      if (this.#isDown(primary)) for (const { address } of this.#rows) this.#node.hints.note(primary, address);
    }
    this.#count(false);
  }

  #standIn(primary: NodeId): boolean {
    this.#standIns ??= new Fallbacks(this.#placement);
    const peer = this.#standIns.take(primary);
    if (peer === undefined) return false;
    this.#node.counters.stand_ins++;
    this.#objects.sendInstead(peer, this, this.#safety, primary);
    return true;
  }

  /** Whether the node is sent the objects only because the partition moves, not as a primary or a stand-in. */
  #isBeside(id: NodeId): boolean {
    const { targets, n, written } = this.#placement;
    for (let place = n; place < written; place++) if (targets[place]?.id === id) return true;
    return false;
  }

  #isReceiver(id: NodeId): boolean {
    const { targets, n, receivers } = this.#placement;
    for (let place = n; place < n + receivers; place++) if (targets[place]?.id === id) return true;
    return false;
  }

  #isDown(id: NodeId): boolean {
    const target = this.#placement.targets.find((candidate) => candidate.id === id);
    return target !== undefined && !isReachable(target);
  }

  /** The own store can't keep the objects, but others can. */
  #failedHere(failure: Failure): void {
    if (!this.#sent) {
      if (!this.#finished) this.#finish(failure);
      return;
    }
    if (this.#plan.localRequired && !this.#finished) this.#syncElsewhere(failure);
    const { targets, ownPlace } = this.#placement;
    const own = targets[ownPlace];
    if (own === undefined || this.#ownFor !== undefined) this.#count(false);
    else this.#missed(own.id, true);
  }

  #syncElsewhere(failure: Failure): void {
    const { targets, written } = this.#placement;
    const holders = targets.flatMap(({ id, peer }, place) =>
      peer?.reachable() === true && (place < written || this.#standIns?.has(id)) ? [peer] : [],
    );
    // The put waits for it as for an answer, but it does not count towards W.
    this.#outstanding++;
    this.#objects.mayBeInFlight();
    new SyncElsewhere(
      holders,
      (peer, handler) => this.#objects.send(peer, handler, FSYNC, false),
      (synced) => {
        this.#requiredSafe = synced;
        if (!synced && !this.#finished) this.#finish(failure);
        this.#count(false);
      },
    ).start();
  }

  #count(acknowledged: boolean): void {
    this.#answered();
    if (acknowledged) this.#acknowledged++;
    this.#settle();
  }

  /** One of the nodes that were sent the objects has answered, or is given up. */
  #answered(): void {
    this.#outstanding--;
    this.#leaveRoom();
  }

  /**
   * Called when the write has ended for its client and for all peers. It then makes room for others. The own store counts
   * what still waits for it.
   */
  #leaveRoom(): void {
    if (!this.#inRoom || !this.#finished) return;
    const own = this.#localWaits > 0 && this.#localFailure === undefined ? 1 : 0;
    if (this.#sent && this.#outstanding > own) return;
    this.#inRoom = false;
    this.#node.writes.end(this.#objects.valueBytes);
  }

  /** The own copy of a fallback does not count if all primaries can be reached, because no later quorum includes it. */
  #countOwn(): void {
    const { isPrimary, isOwn } = this.#placement;
    if (isOwn && !isPrimary) this.#countBeside();
    else this.#count(isPrimary || this.#standsIn);
  }

  #countBeside(): void {
    this.#answered();
    this.#acknowledgedBeside++;
    this.#settle();
  }

  #settle(): void {
    if (this.#finished) {
      this.#settledBehind();
      return;
    }
    if (this.#policy.merges === true && this.#localWaits > 0 && this.#localFailure === undefined) return;
    const w = this.#w;
    const verdict = putVerdict(
      this.#policy.onlyHere === true ? 1 : w,
      this.#keyspace.sloppy,
      this.#acknowledged,
      this.#acknowledgedBeside,
      this.#reachableBeside,
      this.#outstanding,
    );
    if (verdict === ENOUGH && (this.#requiredSafe || !this.#plan.localRequired)) this.#finish(undefined);
    else if (verdict === TOO_FEW || this.#outstanding === 0) {
      const answered = this.#acknowledged + this.#acknowledgedBeside;
      // The failure of the own store says more than the number of answers.
      this.#finish(this.#localFailure ?? { code: 'WriteQuorumNotMet', answered, needed: w, attempted: true });
    }
  }

  /** The W of the keyspace, but at most the number of primaries. */
  get #w(): number {
    return Math.min(this.#keyspace.w, this.#placement.n);
  }
}
