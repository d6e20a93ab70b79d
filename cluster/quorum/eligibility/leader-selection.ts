/**
 * Leader selection. Every read-modify-write runs at its key's leader: the first eligible primary
 * (`eligibility-table.ts`) whose share includes the partition (`shares.ts`), unless another primary has claimed the
 * key's prefix (`claims.ts`). A node acts as leader only after all reachable nodes have confirmed its view
 * (`view-confirmation.ts`).
 */

import { tryDecode } from '../../bytes/byte-fields.js';
import { bytesOfText } from '../../bytes/short-bytes.js';
import type { Placement } from '../../placement/placement.js';
import type { Routes } from '../../placement/routes.js';
import { isReachable, type Target } from '../../placement/target.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { type Address, ownerKey, parseAddressName } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import { RECOVERY_DETECTION_MS } from '../../wire/limits.js';
import type { Peer } from '../../wire/peer.js';
import type { QueryResponder } from '../../wire/queries.js';
import { canAcknowledge } from '../write-rule.js';
import { type ClaimDependencies, ClaimPolicy } from './claim-policy.js';
import { ClaimIndex, type LiveClaim, primaryOf } from './claims.js';
import { encodeHintCount, readEligibilityMessage } from './eligibility-message.js';
import { EligibilityTable, type EligibilityUpdate } from './eligibility-table.js';
import type { LeaderView, LeaderWaiter, ProgramKey } from './leader-view.js';
import { type LeaderWork, whenTransferred } from './leadership-transfer.js';
import { ELIGIBLE_DELAY_MS, LINK_POLL_MS, STALL_CHECK_MS, STALL_MS, STEP_DOWN_MS } from './limits.js';
import { LostLinks } from './lost-links.js';
import { OwnShare } from './own-share.js';
import { Relief } from './relief.js';
import { isHealthyShare, isInScope, isInShare, shareScopeOf } from './shares.js';
import { type KnownMembers, ViewConfirmation } from './view-confirmation.js';

interface Peers {
  get(id: NodeId): Peer | undefined;
  values(): Iterable<Peer>;
  onAdded(callback: (peer: Peer) => void): void;
}

interface SelectionDependencies extends ClaimDependencies {
  readonly world: Pick<World, 'clock' | 'timers' | 'log'>;
  readonly others: Peers;
  readonly routes: Routes;
  readonly hybridClock: HybridClock;
  /** Undefined if membership is static. */
  readonly members: KnownMembers | undefined;
  /** The minimum number of nodes needed for any write to succeed. */
  readonly writersMin: number;
  /** How many nodes are on the ring. */
  readonly memberCount: () => number;
  /** Whether eviction is enabled. A cache that evicts may report any key as missing. */
  readonly evicts: () => boolean;
  /** Whether the disk is nearly full. */
  readonly lacksSpace: () => boolean;
  /** Whether this node is the only primary of some keys. */
  readonly isSolePrimary: () => boolean;
  /** The number of hints held for a node, or undefined until hints are loaded. */
  readonly hintCountFor: (id: NodeId) => number | undefined;
  /** Whether every node understands a share that applies to only some keyspaces. */
  readonly hasShareScopes: () => boolean;
  /** Whether every node speaks protocol 16. */
  readonly hasOrdering: () => boolean;
  readonly hasClientTraffic: () => boolean;
}

export class LeaderSelection implements LeaderView {
  readonly #eligibility = new EligibilityTable();
  #claims = new ClaimIndex([]);
  /** Whether all keys of a placement have the same leader, because there is no claim and no share with a scope. */
  #isUniform = true;
  readonly #policy: ClaimPolicy;
  readonly #share: OwnShare;
  /** Incremented to invalidate cached leadership decisions (see `Placement.ledAt`). */
  #stamp = 1;
  readonly #view: ViewConfirmation;
  readonly #lostLinks: LostLinks;
  readonly #changeListeners: (() => void)[] = [];
  #onEligible: () => void = () => undefined;
  #staysIneligible: () => boolean = () => false;
  #isIneligibleSinceStart = false;
  /** Set while this node is ineligible; makes it eligible again. */
  #eligibleTimer: Timer | undefined;
  #timer: Timer | undefined;
  #checkedUs: number;
  isStopped = false;
  stalls = 0;
  /** Whether this node may hold rows of that node whose hints were dropped. */
  mayHoldOrphansFor: (id: NodeId) => boolean = () => false;
  #areAllCaughtUp = false;
  #caughtUpAt = 0;

  /** `work` returns this node's in-flight work as a leader. */
  constructor(
    private readonly deps: SelectionDependencies,
    private readonly work: () => LeaderWork,
  ) {
    this.#checkedUs = deps.world.clock.monotonicUs();
    this.#share = new OwnShare(shareScopeOf(deps.keyspaces.rows()), deps.hasShareScopes);
    this.#policy = new ClaimPolicy(deps, this);
    this.#lostLinks = new LostLinks(deps, {
      isEligible: (id) => this.#eligibility.isEligible(id),
      revoke: (id) => this.#publish({ node: id, revoked: this.#eligibility.of(id).epoch }),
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
    const { memberCount, others, world } = this.deps;
    if (isGradual && this.#share.isAllowed) this.#share.beginRamp(world.clock.monotonicUs() / 1000);
    const relief = new Relief(this.deps.self, this.deps.keyspaces.of('').n, this.deps.routes, this.#eligibility);
    this.#timer = world.timers.every(STALL_CHECK_MS, () => {
      this.checkStall();
      this.#reviewSpace();
      if (this.#share.isWithheld) return;
      if (this.#share.advance(this.#checkedUs / 1000, this.isCaughtUp)) this.setClaims(this.claimed);
      if (this.#share.relieve(relief.shareAt(this.#checkedUs / 1000))) this.setClaims(this.claimed);
      this.#policy.review(this.#checkedUs / 1000);
    });
    this.#staysIneligible = () => this.yieldsForSpace || (isUnready() && this.#canPeersLead());
    this.#becomeEligible();
    this.#isIneligibleSinceStart = isUnready() && memberCount() > 1;
    if (this.#isIneligibleSinceStart) this.stepDown();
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
    this.#eligibleTimer?.stop();
  }

  /** Before a shutdown: gives this node's keys to the other primaries. Resolves once its work on them has ended. */
  async resign(): Promise<void> {
    const { self, world } = this.deps;
    this.#share.withhold('resigned', this.#share.isAllowed);
    if (!this.#share.isAllowed || !this.#eligibility.isEligible(self)) return;
    this.setClaims([]);
    await this.#view.announceToAll();
    await whenTransferred(world.timers, this.work(), (key) => this.#leaderOfKey(key)?.peer !== undefined);
  }

  /** A slow node gives its keys to the other primaries. Once it has recovered, it takes them back step by step. */
  setSlow(isSlow: boolean): void {
    if (!this.#share.isAllowed || this.isStopped) return;
    this.#share.withhold('slow', isSlow);
    if (isSlow) this.setClaims([]);
    else this.#share.beginRamp(this.deps.world.clock.monotonicUs() / 1000);
  }

  /** Announces the full view to a peer that has reconnected. */
  linked(peer: Peer): void {
    const staysConfirmed = peer.hasRestarted && this.#mayIgnoreReturnOf(peer.id);
    this.#view.discardConfirmation(peer.id);
    if (staysConfirmed) this.#view.keepConfirmed();
    this.#stamp++;
    // The announcement must be the first message on this link.
    void this.#view.announce(peer);
  }

  /** Call when the ring or partition ownership has changed. */
  membersChanged(): void {
    this.#view.version++;
    for (const listener of this.#changeListeners) listener();
    this.#view.retryWaiters();
  }

  noteProgram(keys: readonly ProgramKey[]): void {
    this.#policy.noteProgram(keys);
  }

  noteJob(address: Address, isReceived: boolean): void {
    this.#policy.noteJob(address, isReceived);
  }

  /** The prefixes that this node claims. */
  get claimed(): string[] {
    return this.#eligibility.claimsOf(this.deps.self).map(({ prefix }) => prefix);
  }

  /** Claims these prefixes, and releases all others. */
  setClaims(prefixes: readonly string[]): void {
    const { hybridClock, self } = this.deps;
    const { epoch: last, claims } = this.#eligibility.of(self);
    const version = Math.max(hybridClock.next(), (claims?.version ?? 0) + 1);
    const list = prefixes.map(
      (prefix) => claims?.list.find((old) => old.prefix === prefix) ?? { prefix, number: version },
    );
    this.#publish({ node: self, epoch: last, claims: { version, list, ...this.#share.announced } });
  }

  /** HOT PATH. The claim that decides who leads the key. */
  claimOn(placement: Placement, address: Address): LiveClaim | undefined {
    const claim = this.#claims.isEmpty ? undefined : this.#claims.covering(ownerKey(address), placement);
    return claim === undefined || this.deps.strict().covers(address) ? undefined : claim;
  }

  get claims(): ClaimIndex {
    return this.#claims;
  }

  leaderOf(placement: Placement, address?: Address): Target | undefined {
    const claim = address && this.claimOn(placement, address);
    if (claim !== undefined) return primaryOf(placement, claim.node);
    const { targets, n, partition } = placement;
    let lastResort: Target | undefined;
    for (let position = 0; position < n; position++) {
      const target = targets[position];
      if (target === undefined || !this.#eligibility.isEligible(target.id)) continue;
      if (isInShare(partition, this.#eligibility.shareOf(target.id))) return target;
      if (address !== undefined && this.#isExempt(address, target.id)) return target;
      lastResort ??= target;
    }
    return lastResort;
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
    return this.isCaughtUp && isHealthyShare(this.#share.announced.share);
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
    if (placement.ledAt === this.#stamp) return this.#isUniform || this.#isLeader(placement, address);
    if (!this.#isLeader(placement, address) || !this.#view.isConfirmed) return false;
    placement.ledAt = this.#stamp;
    placement.ledSinceUs = this.deps.world.clock.monotonicUs();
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
    if (this.#caughtUpAt !== this.#stamp) this.#refreshCaughtUp();
    return this.#areAllCaughtUp;
  }

  isNodeCaughtUp({ id }: Pick<Target, 'id'>): boolean {
    return this.#eligibility.isCaughtUp(id);
  }

  /** Whether the node has announced itself, and has not caught up since. */
  isKnownToLag(id: NodeId): boolean {
    return this.#eligibility.of(id).epoch > 0 && !this.#eligibility.isCaughtUp(id);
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
    if (this.yieldsForSpace) this.stepDown();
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
    const { self } = this.deps;
    if (this.#eligibleTimer !== undefined) return;
    this.#becomeEligibleLater(STEP_DOWN_MS);
    this.#publish({ node: self, revoked: this.#eligibility.of(self).epoch });
  }

  /** HOT PATH. Whether this node leaves its keys to the others, because it could not store what it writes to them. */
  get yieldsForSpace(): boolean {
    return this.deps.lacksSpace() && !this.deps.isSolePrimary() && this.#canPeersLead();
  }

  /** Sets the listener for each time this node becomes eligible again, after which it may need to catch up. */
  onEligible(listener: () => void): void {
    this.#onEligible = listener;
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
    for (const peer of this.#reachablePeers()) void this.#view.announce(peer);
  }

  /** Resolves once this node has no work in flight on the keys that `leader` now leads. */
  transferTo(leader: NodeId): Promise<void> {
    return whenTransferred(this.deps.world.timers, this.work(), (key) => this.#leaderOfKey(key)?.id === leader);
  }

  /** Serves `QUERY_KIND.canLead`. */
  readonly answer: QueryResponder = (from, body, answer) => {
    const message = tryDecode(() => readEligibilityMessage(body));
    if (message === undefined) {
      answer(Buffer.alloc(0));
      return;
    }
    if (message.kind === 'reach') {
      void this.#lostLinks.reaches(message.node).then((isReachable) => answer(Buffer.of(isReachable ? 1 : 0)));
      return;
    }
    if (message.kind === 'busy') {
      // The sender is starting. Its disk may hold plain writes that must not be seen before they are repeated.
      const isBusy = this.#share.isAllowed && this.deps.hasClientTraffic();
      void this.work()
        .whenRecovered(from)
        .then(() => answer(Buffer.of(Number(isBusy))));
      return;
    }
    if (message.kind === 'owedTo') {
      const count = this.deps.hintCountFor(message.node);
      answer(encodeHintCount(count === 0 ? Number(this.mayHoldOrphansFor(message.node)) : count));
      return;
    }
    if (message.kind === 'owed') {
      answer(encodeHintCount(this.deps.hintCountFor(from)));
      return;
    }
    this.#merge(message.eligibility);
    const isKnown = message.isLast || message.members.equals(this.#view.digest);
    const noted = (): void => answer(this.#view.noteFor(from, isKnown));
    // Membership changes take effect at the end of the tick, so wait until then.
    if (isKnown) this.deps.world.timers.endOfTick(() => void this.transferTo(from).then(noted));
    else noted();
  };

  #reviewSpace(): void {
    const { isSolePrimary, lacksSpace, memberCount } = this.deps;
    const isFull =
      lacksSpace() && memberCount() > 1 && isSolePrimary() && this.#share.isAllowed && this.#canPeersLead();
    if (this.#share.withhold('full', isFull)) this.setClaims([]);
  }

  /** HOT PATH. Whether the node leads the key regardless of its share. Strict keys have one leader per partition. */
  #isExempt(address: Address, id: NodeId): boolean {
    const scope = this.#eligibility.scopeOf(id);
    return scope !== undefined && !isInScope(ownerKey(address), scope) && !this.deps.strict().covers(address);
  }

  #refreshCaughtUp(): void {
    this.#areAllCaughtUp = this.isCaughtUp && this.#reachablePeers().every((peer) => this.isNodeCaughtUp(peer));
    this.#caughtUpAt = this.#stamp;
  }

  #canPeersLead(): boolean {
    return [...this.deps.others.values()].every((peer) => peer.reachable() && this.#eligibility.isCaughtUp(peer.id));
  }

  /** False for a node that was cut off. With W = 1 in any keyspace, such a node has revoked all others. */
  #hasStableLink(): boolean {
    return this.#reachablePeers().some((peer) => peer.view().forMs > RECOVERY_DETECTION_MS);
  }

  #reachablePeers(): Peer[] {
    return [...this.deps.others.values()].filter((peer) => peer.reachable());
  }

  /** If no primary is eligible, any node may run the commands whose writes merge. */
  #isLeader(placement: Placement, address: Address): boolean {
    const leader = this.leaderOf(placement, address);
    return leader === undefined || leader.peer === undefined;
  }

  /**
   * After `ms`, waits up to `linksMs` more for links to all eligible peers. Without them this node could not lead, nor
   * know which peers must confirm.
   */
  #becomeEligibleLater(ms: number, linksMs = RECOVERY_DETECTION_MS): void {
    if (this.isStopped) return;
    this.#eligibleTimer ??= this.deps.world.timers.after(ms, () => {
      this.#eligibleTimer = undefined;
      if (this.#staysIneligible()) this.#becomeEligibleLater(LINK_POLL_MS);
      else if (linksMs <= 0 || this.#awaited().length === 0) this.#becomeEligible();
      else this.#becomeEligibleLater(LINK_POLL_MS, linksMs - LINK_POLL_MS);
    });
  }

  /**
   * After a crash of the whole cluster, do not stay ineligible: an interim leader would start loading large
   * collections, which would delay the transfer back.
   */
  #becomeEligibleIfPeersLag(): void {
    if (![...this.deps.others.values()].some(({ id }) => this.isKnownToLag(id))) return;
    this.#isIneligibleSinceStart = false;
    this.#eligibleTimer?.stop();
    this.#eligibleTimer = undefined;
    this.#becomeEligibleLater(0);
  }

  /** Eligible peers that are not connected yet. */
  #awaited(): Peer[] {
    return [...this.deps.others.values()].filter((peer) => !peer.reachable() && this.#eligibility.isEligible(peer.id));
  }

  #becomeEligible(): void {
    const { hybridClock, self } = this.deps;
    const { epoch: last, revoked } = this.#eligibility.of(self);
    this.#isIneligibleSinceStart = false;
    const epoch = Math.max(hybridClock.next(), last + 1, revoked + 1);
    const { share, scope } = this.#share.announced;
    this.#publish({
      node: self,
      epoch,
      claims: share === undefined ? undefined : { version: 1, list: [], share, scope },
    });
    this.#onEligible();
  }

  /** Applies an eligibility update and announces it to all peers. */
  #publish(update: EligibilityUpdate): void {
    this.#merge([update]);
    this.#view.announceChange();
  }

  #merge(eligibility: readonly EligibilityUpdate[]): void {
    const changed: NodeId[] = [];
    const returning = eligibility.find(
      ({ node, epoch = 0 }) => this.isIneligible(node) && epoch > -this.termOf(node),
    )?.node;
    const mayIgnoreReturn = returning !== undefined && this.#mayIgnoreReturnOf(returning);
    const formerShares = new Map<NodeId, number | undefined>();
    for (const update of eligibility) {
      const share = this.#eligibility.shareOf(update.node);
      const change = this.#eligibility.merge(update, this.#view.version + 1);
      if (change !== undefined) this.#caughtUpAt = 0;
      if (change === 'eligibility') changed.push(update.node);
      if (change === 'share') formerShares.set(update.node, share);
    }
    if (changed.length + formerShares.size === 0) return;
    const eligible = this.#eligibility.changedSince(0).filter(({ node }) => this.#eligibility.isEligible(node));
    this.#claims = new ClaimIndex(eligible.flatMap(({ node }) => this.#eligibility.claimsOf(node)));
    this.#isUniform = this.#claims.isEmpty && eligible.every(({ claims }) => claims?.scope === undefined);
    if (this.#isIneligibleSinceStart) this.#becomeEligibleIfPeersLag();
    this.#view.version++;
    const isOnlyReturn = changed.length === 1 && formerShares.size === 0 && changed[0] === returning;
    if (mayIgnoreReturn && isOnlyReturn && this.#eligibility.isEligible(returning)) this.#view.keepConfirmed();
    if (changed.length > 0) this.#stamp++;
    else for (const [id, share] of formerShares) this.#shareChanged(id, share);
    // A peer may have become eligible while its link was on probation. No other node would notify it that it has been
    // revoked again.
    for (const id of changed) {
      const peer = this.deps.others.get(id);
      if (peer?.isOnProbation() === true && this.isIneligible(id)) void this.#view.announce(peer);
    }
    if (!this.#eligibility.isEligible(this.deps.self) && this.#timer !== undefined) {
      this.work().revoke(() => true);
      this.#becomeEligibleLater(eligible.length === 0 && this.#hasStableLink() ? 0 : ELIGIBLE_DELAY_MS);
    }
    // If there is still no link by then, the peer has died or is reachable only through a relay. Requests do
    // not wait out a probation, of which the peer knows nothing.
    for (const peer of this.#awaited()) {
      this.deps.world.timers.after(
        peer.isOnProbation() && this.#hasStableLink() ? 0 : RECOVERY_DETECTION_MS,
        () => void this.#lostLinks.lost(peer),
      );
    }
    for (const listener of this.#changeListeners) listener();
    this.#view.retryWaiters();
  }

  /**
   * Whether this node goes on leading while another returns. The other can only take keys away, and needs this node's
   * confirmation for that. It may be too busy to respond for a while.
   */
  #mayIgnoreReturnOf(id: NodeId): boolean {
    const reachesOthers = this.#awaited().every((peer) => peer.id === id);
    return id !== this.deps.self && reachesOthers && this.#view.isConfirmedWithout(id);
  }

  /** Only the partitions that may have another leader now wait for the view to be confirmed. */
  #shareChanged(id: NodeId, former: number | undefined): void {
    const { routes, self } = this.deps;
    const [share, own] = [this.#eligibility.shareOf(id), this.#eligibility.shareOf(self)];
    for (const placement of routes.cachedPlacements()) {
      const { n, ownPosition, partition, targets } = placement;
      if (isInShare(partition, former) === isInShare(partition, share)) continue;
      const position = targets.findIndex((target) => target.id === id);
      const isBehindSelf = placement.isPrimary && position > ownPosition && isInShare(partition, own);
      if (position < n && !isBehindSelf) placement.ledAt = 0;
    }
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
    this.#stamp++;
    void this.#view.announceToAll();
  }
}
