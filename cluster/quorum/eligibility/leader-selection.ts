/**
 * Leader selection. Every read-modify-write runs at its key's leader (`leader-rule.ts`). A node acts as the leader of a
 * key that it has gained only after all reachable nodes have confirmed its view (`view-confirmation.ts`).
 */

import { bytesOfText } from '../../bytes/short-bytes.js';
import type { Placement } from '../../placement/placement.js';
import type { Routes } from '../../placement/routes.js';
import { isReachable, type Target } from '../../placement/target.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { type Address, ownerKey, parseAddressName } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { RECOVERY_DETECTION_MS } from '../../wire/limits.js';
import type { Peer } from '../../wire/peer.js';
import { canAcknowledge } from '../write-rule.js';
import { type ClaimDependencies, ClaimPolicy } from './claim-policy.js';
import type { ClaimIndex, LiveClaim } from './claims.js';
import { EligibilityTable, type EligibilityUpdate } from './eligibility-table.js';
import { LeaderRule } from './leader-rule.js';
import type { LeaderView, LeaderWaiter, ProgramKey } from './leader-view.js';
import { type LeaderWork, whenTransferred } from './leadership-transfer.js';
import { LedPlacements } from './led-placements.js';
import { STALL_CHECK_MS, STALL_MS } from './limits.js';
import { LostLinks } from './lost-links.js';
import { OwnEligibility, type OwnEligibilityDependencies } from './own-eligibility.js';
import { PeerStates } from './peer-states.js';
import { Relief } from './relief.js';
import { type Note, serveEligibility } from './serve-eligibility.js';
import { isHealthyShare } from './shares.js';
import { type KnownMembers, ViewConfirmation } from './view-confirmation.js';

interface Peers {
  get(id: NodeId): Peer | undefined;
  values(): Iterable<Peer>;
  onAdded(callback: (peer: Peer) => void): void;
}

interface SelectionDependencies extends ClaimDependencies, Omit<OwnEligibilityDependencies, 'keyspaces'> {
  readonly world: Pick<World, 'clock' | 'timers' | 'log'>;
  readonly others: Peers;
  readonly routes: Routes;
  /** Undefined if membership is static. */
  readonly members: KnownMembers | undefined;
  /** The fewest nodes with which any write, and any read, can succeed. */
  readonly writersMin: number;
  readonly readersMin: number;
  /** Whether eviction is enabled. A cache that evicts may report any key as missing. */
  readonly evicts: () => boolean;
  /** The number of hints held for a node, or undefined until hints are loaded. */
  readonly hintCountFor: (id: NodeId) => number | undefined;
  /** Whether every node speaks protocol 16. */
  readonly hasOrdering: () => boolean;
  readonly hasClientTraffic: () => boolean;
}

export class LeaderSelection implements LeaderView {
  readonly #eligibility = new EligibilityTable();
  #rule = new LeaderRule([]);
  readonly #led: LedPlacements;
  readonly own: OwnEligibility;
  readonly #peers: PeerStates;
  readonly #policy: ClaimPolicy;
  readonly #view: ViewConfirmation;
  readonly #lostLinks: LostLinks;
  readonly #changeListeners: (() => void)[] = [];
  #timer: Timer | undefined;
  #checkedUs: number;
  isStopped = false;
  stalls = 0;
  /** Whether this node may hold rows of that node whose hints were dropped. */
  mayHoldOrphansFor: (id: NodeId) => boolean = () => false;
  /** Undefined if it must be computed again. */
  #areAllCaughtUp: boolean | undefined;

  /** `work` returns this node's in-flight work as a leader. */
  constructor(
    private readonly deps: SelectionDependencies,
    private readonly work: () => LeaderWork,
  ) {
    this.#checkedUs = deps.world.clock.monotonicUs();
    this.#led = new LedPlacements(deps);
    this.#peers = new PeerStates(deps.others, this.#eligibility);
    this.own = new OwnEligibility(deps, this.#eligibility, this.#peers, (update) => this.#publish(update));
    this.#policy = new ClaimPolicy(deps, this);
    this.#lostLinks = new LostLinks(deps, {
      isEligible: (id) => this.#eligibility.isEligible(id),
      revoke: (id) => this.#publish({ node: id, revoked: this.#eligibility.of(id).epoch }),
      relayFound: (peer) => void this.#view.announce(peer),
    });
    this.#view = new ViewConfirmation(deps, this.#eligibility, this.#lostLinks, {
      isStopped: () => this.isStopped,
      merge: (eligibility) => this.#merge(eligibility),
      whenCommitted: () => this.work().whenCommitted((key) => this.#leaderOfKey(key)?.peer === undefined),
      begin: (waiter) => this.begin(waiter),
    });
  }

  /**
   * Call before any peer is connected. This node stays ineligible while `isUnready` returns true, unless a peer is down
   * or not caught up. With `isGradual`, it takes over its partitions step by step.
   */
  start(isUnready: () => boolean = () => false, isGradual = false): void {
    const { keyspaces, others, routes, self, world } = this.deps;
    const relief = new Relief(self, keyspaces.of('').n, routes, this.#eligibility);
    this.#timer = world.timers.every(STALL_CHECK_MS, () => {
      this.checkStall();
      this.own.reviewShare(this.#checkedUs / 1000);
      if (this.own.share.isWithheld) return;
      if (this.own.share.relieve(relief.shareAt(this.#checkedUs / 1000))) this.setClaims(this.claimed);
      this.#policy.review(this.#checkedUs / 1000);
    });
    this.own.start(isUnready, isGradual);
    others.onAdded((peer) => {
      this.#view.addPeer(peer.id);
      peer.onReachableChange((reachable) => {
        if (reachable) this.linked(peer);
        else {
          this.#view.discardConfirmation(peer.id);
          void this.#lostLinks.lost(peer);
        }
      });
      // A revoked peer may still consider itself a leader, so notify it on its first link, even during probation.
      peer.onProbation(() => void this.#view.announce(peer));
    });
  }

  stop(): void {
    this.isStopped = true;
    this.#lostLinks.stop();
    this.#timer?.stop();
    this.own.stop();
  }

  /** Before a shutdown: gives this node's keys to the other primaries. Resolves once its work on them has ended. */
  async resign(): Promise<void> {
    if (!this.own.resign()) return;
    await this.#view.announceToAll();
    await whenTransferred(this.deps.world.timers, this.work(), (key) => this.#leaderOfKey(key)?.peer !== undefined);
  }

  /** A slow node gives its keys to the other primaries. Once it has recovered, it takes them back step by step. */
  setSlow(isSlow: boolean): void {
    this.own.setSlow(isSlow);
  }

  /** Announces the full view to a peer that has reconnected. */
  linked(peer: Peer): void {
    // A new process can only take keys away, and needs this node's confirmation for that. It may be too busy to respond
    // for a while. Any other peer may have led this node's keys, or may know who has.
    if (peer.hasRestarted && this.#peers.awaited().length === 0) {
      if (this.#view.isConfirmedWithout(peer.id)) this.#led.addAll(this.#rule);
      this.#led.noteReturnOf(peer.id);
    } else this.#led.clear();
    this.#view.discardConfirmation(peer.id);
    this.#areAllCaughtUp = undefined;
    // The announcement must be the first message on this link.
    void this.#view.announce(peer);
  }

  /** Call when the ring or partition ownership has changed. */
  membersChanged(): void {
    this.#view.version++;
    this.#view.requireCurrent();
    this.#notify();
  }

  noteProgram(keys: readonly ProgramKey[]): void {
    this.#policy.noteProgram(keys);
  }

  noteUndeclared(named: readonly ProgramKey[], used: readonly ProgramKey[]): void {
    this.#policy.noteUndeclared(named, used);
  }

  noteJob(address: Address, isReceived: boolean): void {
    this.#policy.noteJob(address, isReceived);
  }

  /** The prefixes that this node claims. */
  get claimed(): string[] {
    return this.own.claimed;
  }

  /** Claims these prefixes, and releases all others. */
  setClaims(prefixes: readonly string[]): void {
    this.own.setClaims(prefixes);
  }

  /** HOT PATH. The claim that decides who leads the key. */
  claimOn(placement: Placement, address: Address): LiveClaim | undefined {
    const { claims } = this.#rule;
    const claim = claims.isEmpty ? undefined : claims.covering(ownerKey(address), placement);
    return claim === undefined || this.deps.strict().covers(address) ? undefined : claim;
  }

  get claims(): ClaimIndex {
    return this.#rule.claims;
  }

  leaderOf(placement: Placement, address?: Address): Target | undefined {
    const isByPartition = address === undefined || this.#rule.isUniform || this.deps.strict().covers(address);
    return this.#rule.leaderOf(placement, isByPartition ? undefined : ownerKey(address));
  }

  isIneligible(id: NodeId): boolean {
    return this.#eligibility.isIneligible(id);
  }

  hasFullShare(id: NodeId): boolean {
    return isHealthyShare(this.#eligibility.shareOf(id));
  }

  onChange(listener: () => void): void {
    this.#changeListeners.push(listener);
  }

  /** Whether this node is ready to lead more than its own keys. */
  get mayClaim(): boolean {
    return this.isCaughtUp && isHealthyShare(this.own.share.announced.share);
  }

  /** Whether the node is eligible, and has not caught up yet. */
  isCatchingUp(id: NodeId): boolean {
    return this.#eligibility.isEligible(id) && !this.#eligibility.isCaughtUp(id);
  }

  peersKnownTo(id: NodeId): number {
    return this.#view.peersKnownTo(id);
  }

  isNewerPeer(id: NodeId, known: number): boolean {
    return this.#view.isNewerPeer(id, known);
  }

  isInEpoch(epoch: number): boolean {
    return !this.hasEnded(this.deps.self, epoch);
  }

  termOf(id: NodeId): number {
    const { epoch, revoked } = this.#eligibility.of(id);
    return epoch > revoked ? epoch : -revoked;
  }

  hasEnded(id: NodeId, epoch: number): boolean {
    const { epoch: last, revoked } = this.#eligibility.of(id);
    return last > epoch || revoked >= epoch;
  }

  canLead(placement: Placement, address: Address): boolean {
    if (this.#led.has(placement)) return this.#rule.isUniform || this.#isLeader(placement, address);
    if (!this.#isLeader(placement, address)) return false;
    // Keys without an eligible primary do not count as gained, because few nodes ever get a request for them.
    if (this.leaderOf(placement) === undefined) this.#view.requireCurrent();
    if (!this.#view.isConfirmed) return false;
    this.#led.add(placement);
    return true;
  }

  begin(waiter: LeaderWaiter): void {
    this.checkStall();
    const placement = this.deps.placementOf(waiter.address);
    if (this.canLead(placement, waiter.address)) waiter.begin();
    else if (this.isStopped || !this.#isLeader(placement, waiter.address)) waiter.redirect();
    else this.#view.wait(waiter);
  }

  whenReconfirmed(): Promise<void> | undefined {
    this.checkStall();
    return this.#view.hasStalled ? this.#view.announceToAll() : undefined;
  }

  via(id: NodeId): Peer | undefined {
    return this.#lostLinks.via(id);
  }

  mayReach(id: NodeId): boolean {
    return this.via(id) !== undefined || this.#lostLinks.isUnsure(id);
  }

  get areAllCaughtUp(): boolean {
    this.#areAllCaughtUp ??= this.isCaughtUp && this.#peers.reachable().every((peer) => this.isNodeCaughtUp(peer));
    return this.#areAllCaughtUp;
  }

  isNodeCaughtUp({ id }: Pick<Target, 'id'>): boolean {
    return this.#eligibility.isCaughtUp(id);
  }

  /** Whether the node has announced itself, and has not caught up since. */
  isKnownToLag(id: NodeId): boolean {
    return this.#eligibility.isKnownToLag(id);
  }

  /** Whether the peer is running as far as the cluster knows, so that a link to it is about to connect. */
  isLinkExpected(id: NodeId): boolean {
    return this.#eligibility.isEligible(id) && this.via(id) === undefined;
  }

  mayMissWrites({ targets, n }: Placement, w: number, responders: readonly Target[]): boolean {
    const isSource = (target: Target): boolean => targets.indexOf(target) < n && this.isNodeCaughtUp(target);
    if (this.deps.evicts() || responders.some(isSource)) return false;
    const rule = { w: Math.min(w, n) };
    // With W = 1 any node could have the only copy, also one that never comes back.
    const awaited = rule.w === 1 ? targets.filter(isReachable) : targets;
    const absent = awaited.filter((target) => !responders.includes(target));
    return canAcknowledge(absent, rule);
  }

  checkStall(): void {
    if (this.#timer === undefined) return;
    if (this.yieldsForDisk) this.stepDown();
    const nowUs = this.deps.world.clock.monotonicUs();
    const isLate = nowUs - this.#checkedUs > STALL_MS * 1000;
    this.#checkedUs = nowUs;
    if (!isLate) return;
    this.stalls++;
    this.#handleStall();
  }

  writeRejected(): void {
    this.#handleStall();
  }

  stepDown(): void {
    this.own.stepDown();
  }

  /** HOT PATH. See `OwnEligibility.yieldsForDisk`. */
  get yieldsForDisk(): boolean {
    return this.own.yieldsForDisk;
  }

  /** Sets the listener for each time this node becomes eligible again, after which it may need to catch up. */
  onEligible(listener: () => void): void {
    this.own.onEligible = listener;
  }

  /** The number of this node's latest period of eligibility. */
  get epoch(): number {
    return this.#eligibility.of(this.deps.self).epoch;
  }

  /** Whether this node has recovered all writes that it may have missed. */
  get isCaughtUp(): boolean {
    return this.#eligibility.isCaughtUp(this.deps.self);
  }

  /** Marks this node as caught up in epoch `since`, and notifies reachable peers without waiting for them. */
  markCaughtUp(since: number): void {
    this.#merge([{ node: this.deps.self, caughtUp: since }]);
    for (const peer of this.#peers.reachable()) void this.#view.announce(peer);
  }

  /** Resolves once this node has no work in flight on the keys that `leader` now leads. */
  transferTo(leader: NodeId): Promise<void> {
    return whenTransferred(this.deps.world.timers, this.work(), (key) => this.#leaderOfKey(key)?.id === leader);
  }

  readonly answer = serveEligibility({
    reaches: (id) => this.#lostLinks.reaches(id),
    isBusyFor: async (id) => {
      const isBusy = this.own.share.isAllowed && this.deps.hasClientTraffic();
      // The starting node's disk may hold plain writes that must not be seen before they are repeated.
      await this.work().whenRecovered(id);
      return isBusy;
    },
    hintCountFor: (id) => this.deps.hintCountFor(id),
    mayHoldOrphansFor: (id) => this.mayHoldOrphansFor(id),
    confirm: (from, note, respond) => this.#confirm(from, note, respond),
  });

  #confirm(from: NodeId, { eligibility, isLast, members }: Note, respond: (note: Buffer) => void): void {
    this.#merge(eligibility);
    const isKnown = isLast || members.equals(this.#view.digest);
    const noted = (): void => respond(this.#view.noteFor(from, isKnown));
    // Membership changes take effect at the end of the tick, so wait until then.
    if (isKnown) this.deps.world.timers.endOfTick(() => void this.transferTo(from).then(noted));
    else noted();
  }

  /** If no primary is eligible, any node may run the commands whose writes merge. */
  #isLeader(placement: Placement, address: Address): boolean {
    const leader = this.leaderOf(placement, address);
    return leader === undefined || leader.peer === undefined;
  }

  /** Applies an eligibility update and announces it to all peers. */
  #publish(update: EligibilityUpdate): void {
    this.#merge([update]);
    this.#view.announceChange();
  }

  #merge(updates: readonly EligibilityUpdate[]): void {
    const { others, self } = this.deps;
    const table = this.#eligibility;
    const changes = updates.filter((update) => table.changesLeaders(update));
    if (changes.length > 0 && this.#view.isConfirmed) this.#led.addAll(this.#rule);
    const returned = changes.filter(({ node, epoch = 0 }) => epoch > table.of(node).epoch);
    const term = this.termOf(self);
    for (const update of updates) if (table.merge(update, this.#view.version + 1)) this.#areAllCaughtUp = undefined;
    if (changes.length === 0) return;
    const before = this.#rule;
    this.#rule = new LeaderRule(table.eligible());
    this.#view.version++;
    const hasNewTerm = this.termOf(self) !== term;
    if (hasNewTerm) this.#led.clear();
    if (hasNewTerm || this.#led.review(before, this.#rule)) this.#view.requireCurrent();
    for (const { node } of returned) this.#led.noteReturnOf(node);
    // A peer may have become eligible while its link was on probation. No other node would notify it that it has been
    // revoked again.
    for (const { node } of changes) {
      const peer = others.get(node);
      if (peer?.isOnProbation() === true && this.isIneligible(node)) void this.#view.announce(peer);
    }
    if (!table.isEligible(self) && this.#timer !== undefined) {
      this.work().revoke(() => true);
      this.own.planReturn();
    }
    this.#expectLinks();
    this.#notify();
  }

  /**
   * An eligible peer that does not connect has died, or is reachable only through a relay. Requests do not wait out a
   * probation, of which the peer knows nothing.
   */
  #expectLinks(): void {
    for (const peer of this.#peers.awaited()) {
      const waitMs = peer.isOnProbation() && this.#peers.hasStableLink ? 0 : RECOVERY_DETECTION_MS;
      this.deps.world.timers.after(waitMs, () => void this.#lostLinks.lost(peer));
    }
  }

  #notify(): void {
    for (const listener of this.#changeListeners) listener();
    this.#view.retryWaiters();
  }

  /** `name` is an address name. */
  #leaderOfKey(name: string): Target | undefined {
    const { placementOf, routes } = this.deps;
    const { db, key } = parseAddressName(name);
    const address = routes.partitioner.addressOf(db, bytesOfText(key));
    return this.leaderOf(placementOf(address), address);
  }

  /** Other nodes may have taken over this node's keys. Their responses to the announcement will reveal that. */
  #handleStall(): void {
    this.#view.hasStalled = true;
    this.#led.clear();
    this.#areAllCaughtUp = undefined;
    void this.#view.announceToAll();
  }
}
