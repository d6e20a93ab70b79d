/**
 * Leader selection. Every read-modify-write runs at its key's leader: the first eligible primary
 * (`eligibility-table.ts`) whose share includes the partition (`shares.ts`), unless another primary has claimed the key's prefix (`claims.ts`). A node acts as leader
 * only after all reachable nodes have confirmed its view:
 *
 * ```
 *   this node                                  each reachable node
 *   finds that it should lead some keys
 *   ──── eligibility table, ring digest ─────> merges the table; drains its in-flight work on those keys
 *   starts leading <────────────────────────── confirms
 * ```
 *
 * The view is announced again after every change, and as the first message on each new link. The same protocol
 * therefore transfers leadership when a partition moves and when a leader returns.
 */

import { tryDecode } from '../../bytes/byte-fields.js';
import { bytesOfText } from '../../bytes/short-bytes.js';
import type { Placement } from '../../placement/placement.js';
import type { Routes } from '../../placement/routes.js';
import type { Target } from '../../placement/target.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { type Address, ownerKey, parseAddressName } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import { RECOVERY_DETECTION_MS } from '../../wire/limits.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import { type ClaimDependencies, ClaimPolicy } from './claim-policy.js';
import { ClaimIndex, type LiveClaim, primaryOf } from './claims.js';
import { encodeHintCount, encodeNote, readEligibilityMessage } from './eligibility-message.js';
import { EligibilityTable, type EligibilityUpdate } from './eligibility-table.js';
import type { LeaderView, LeaderWaiter, ProgramKey } from './leader-view.js';
import { type LeaderWork, whenTransferred } from './leadership-transfer.js';
import {
  ANNOUNCE_RETRY_MS,
  ELIGIBLE_DELAY_MS,
  LINK_POLL_MS,
  MEMBERSHIP_SYNCS_MAX,
  STALL_CHECK_MS,
  STALL_MS,
  STEP_DOWN_MS,
  WAIT_TO_LEAD_MS,
} from './limits.js';
import { LostLinks } from './lost-links.js';
import { queryOrRelay } from './relay.js';
import { isInShare, ShareRamp } from './shares.js';

interface Peers {
  get(id: NodeId): Peer | undefined;
  values(): Iterable<Peer>;
  onAdded(callback: (peer: Peer) => void): void;
}

/** This node's view of membership and partition ownership. */
export interface KnownMembers {
  /** Two nodes with the same view have equal digests. */
  digest(): Buffer;
  /** Merges views with that node, in both directions. */
  compareWith(id: NodeId): Promise<unknown>;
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
  /** Whether the disk is nearly full, while each of this node's keys has another primary. */
  readonly lacksSpace: () => boolean;
  /** The number of hints held for a node, or undefined until hints are loaded. */
  readonly hintCountFor: (id: NodeId) => number | undefined;
  /** Whether every node knows shares, and every keyspace has R + W > N, so that a new leader sees earlier writes. */
  readonly allowsShares: () => boolean;
  readonly hasClientTraffic: () => boolean;
}

export class LeaderSelection implements LeaderView {
  readonly #eligibility = new EligibilityTable();
  #claims = new ClaimIndex([]);
  readonly #policy: ClaimPolicy;
  /** Set if this node has started under load. */
  #ramp: ShareRamp | undefined;
  #hasResigned = false;
  /** The view version at which this node last changed its claims or its share. */
  #claimedAt = 0;
  /** Incremented to invalidate cached leadership decisions (see `Placement.ledAt`). */
  #stamp = 1;
  /** Incremented on every change of eligibility, membership or ownership. */
  #viewVersion = 1;
  /** The latest view version that each peer has confirmed. */
  readonly #confirmed = new Map<NodeId, number>();
  /** For an ineligible peer, the view version that it has failed to confirm within the request timeout. */
  readonly #excused = new Map<NodeId, number>();
  /**
   * Peer ids in discovery order. `#peersKnown` maps each peer to the length of the prefix of this list that it is
   * confirmed to know.
   */
  readonly #peerIds: NodeId[] = [];
  readonly #peersKnown = new Map<NodeId, number>();
  /** The view version at which this node last finished writing all commits known to it. */
  #writtenAt = 0;
  readonly #lostLinks: LostLinks;
  readonly #waiting: LeaderWaiter[] = [];
  readonly #changeListeners: (() => void)[] = [];
  #announcing: Promise<void> | undefined;
  /** Whether the current announcement has taken longer than `WAIT_TO_LEAD_MS`. */
  #isSlow = false;
  #hasStalled = false;
  #onEligible: () => void = () => undefined;
  #staysIneligible: () => boolean = () => false;
  #isIneligibleSinceStart = false;
  /** Set while this node is ineligible; makes it eligible again. */
  #eligibleTimer: Timer | undefined;
  #timer: Timer | undefined;
  #checkedUs: number;
  isStopped = false;
  stalls = 0;
  #areAllCaughtUp = false;
  #caughtUpAt = 0;

  /** `work` returns this node's in-flight work as a leader. */
  constructor(
    private readonly deps: SelectionDependencies,
    private readonly work: () => LeaderWork,
  ) {
    this.#checkedUs = deps.world.clock.monotonicUs();
    this.#policy = new ClaimPolicy(deps, this);
    this.#lostLinks = new LostLinks(deps, {
      isEligible: (id) => this.#eligibility.isEligible(id),
      revoke: (id) => this.#publish({ node: id, revoked: this.#eligibility.of(id).epoch }),
    });
  }

  /**
   * Call before any peer is connected. This node stays ineligible while `isUnready` returns true, unless a peer is down
   * or not caught up. With `isGradual`, it takes over its partitions step by step.
   */
  start(isUnready: () => boolean = () => false, isGradual = false): void {
    const { memberCount, others, world } = this.deps;
    if (isGradual) this.#ramp = new ShareRamp(world.clock.monotonicUs() / 1000);
    this.#timer = world.timers.every(STALL_CHECK_MS, () => {
      this.checkStall();
      if (this.#hasResigned) return;
      if (this.#ramp?.advance(this.#checkedUs / 1000, this.isCaughtUp)) this.setClaims(this.claimed);
      this.#policy.review(this.#checkedUs / 1000);
    });
    this.#staysIneligible = () => this.yieldsForSpace || (isUnready() && this.#canPeersLead());
    this.#becomeEligible();
    this.#isIneligibleSinceStart = isUnready() && memberCount() > 1;
    if (this.#isIneligibleSinceStart) this.stepDown();
    others.onAdded((peer) => {
      if (!this.#peerIds.includes(peer.id)) this.#peerIds.push(peer.id);
      peer.onReachableChange((reachable) => {
        if (reachable) this.linked(peer);
        else {
          this.#confirmed.delete(peer.id);
          void this.#lostLinks.lost(peer);
        }
      });
      // A revoked peer may still consider itself a leader, so notify it on its first link, even during probation.
      peer.onProbation(() => void this.#announce(peer));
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
    const { allowsShares, self, world } = this.deps;
    this.#hasResigned = allowsShares();
    if (!this.#hasResigned || !this.#eligibility.isEligible(self)) return;
    this.setClaims([]);
    await this.#announceToAll();
    await whenTransferred(world.timers, this.work(), (key) => this.#leaderOfKey(key)?.peer !== undefined);
  }

  /** Announces the full view to a peer that has reconnected. */
  linked(peer: Peer): void {
    this.#confirmed.delete(peer.id);
    this.#stamp++;
    // The announcement must be the first message on this link.
    void this.#announce(peer);
  }

  /** Call when the ring or partition ownership has changed. */
  membersChanged(): void {
    this.#viewVersion++;
    this.#retryWaiters();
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
    this.#claimedAt = this.#viewVersion + 1;
    this.#publish({ node: self, epoch: last, claims: { version, list, share: this.#share } });
  }

  /** HOT PATH. The claim that decides who leads the key. */
  claimOn(placement: Placement, address: Address): LiveClaim | undefined {
    const claim = this.#claims.isEmpty ? undefined : this.#claims.covering(ownerKey(address), placement);
    return claim === undefined || this.deps.strict().covers(address) ? undefined : claim;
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
      lastResort ??= target;
    }
    return lastResort;
  }

  isIneligible(id: NodeId): boolean {
    return this.#eligibility.isIneligible(id);
  }

  hasFullShare(id: NodeId): boolean {
    return this.#eligibility.shareOf(id) === undefined;
  }

  onChange(listener: () => void): void {
    this.#changeListeners.push(listener);
  }

  /** Whether this node is ready to lead more than its own keys. */
  get mayClaim(): boolean {
    return this.isCaughtUp && this.#share === undefined;
  }

  /** Whether the node is eligible, and has not caught up yet. */
  isCatchingUp(id: NodeId): boolean {
    return this.#eligibility.isEligible(id) && !this.#eligibility.isCaughtUp(id);
  }

  peersKnownTo(id: NodeId): number {
    return this.#peersKnown.get(id) ?? this.#peerIds.length;
  }

  isNewerPeer(id: NodeId, known: number): boolean {
    return this.#peerIds.includes(id, known);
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
    if (placement.ledAt === this.#stamp) return this.#claims.isEmpty || this.#isLeader(placement, address);
    if (!this.#isLeader(placement, address) || !this.#isViewConfirmed()) return false;
    placement.ledAt = this.#stamp;
    placement.ledSinceUs = this.deps.world.clock.monotonicUs();
    return true;
  }

  begin(waiter: LeaderWaiter): void {
    this.checkStall();
    const placement = this.deps.placementOf(waiter.address);
    if (this.canLead(placement, waiter.address)) waiter.begin();
    else if (this.#isSlow || this.isStopped || !this.#isLeader(placement, waiter.address)) waiter.redirect();
    else {
      this.#waiting.push(waiter);
      void this.#announceToAll();
    }
  }

  whenReconfirmed(): Promise<void> | undefined {
    this.checkStall();
    return this.#hasStalled ? this.#announceToAll() : undefined;
  }

  via(id: NodeId): Peer | undefined {
    return this.#lostLinks.via(id);
  }

  get areAllCaughtUp(): boolean {
    if (this.#caughtUpAt !== this.#stamp) this.#refreshCaughtUp();
    return this.#areAllCaughtUp;
  }

  isNodeCaughtUp({ id }: Target): boolean {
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

  readersNeeded(primaries: readonly Target[], w: number): number {
    const { evicts, memberCount } = this.deps;
    if (evicts() || primaries.some((target) => this.isNodeCaughtUp(target))) return 0;
    const members = memberCount();
    // With W = 1 any node could have the only copy, also one that never comes back.
    return w === 1 ? Math.min(members, this.#reachablePeers().length + 1) : members - w + 1;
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
    return this.deps.lacksSpace() && this.#canPeersLead();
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
    for (const peer of this.#reachablePeers()) void this.#announce(peer);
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
      answer(Buffer.of(Number(this.deps.allowsShares() && this.deps.hasClientTraffic())));
      return;
    }
    if (message.kind === 'owed') {
      answer(encodeHintCount(this.deps.hintCountFor(from)));
      return;
    }
    this.#merge(message.eligibility);
    const isKnown = message.isLast || message.members.equals(this.#digest());
    const noted = (): void =>
      answer(encodeNote(this.#eligibility, this.#digest(), isKnown, this.#confirmed.get(from) ?? 0));
    // Membership changes take effect at the end of the tick, so wait until then.
    if (isKnown) this.deps.world.timers.endOfTick(() => void this.transferTo(from).then(noted));
    else noted();
  };

  get #share(): number | undefined {
    return this.#hasResigned ? 0 : this.#ramp?.share;
  }

  #refreshCaughtUp(): void {
    this.#areAllCaughtUp =
      this.isCaughtUp && this.#reachablePeers().every((peer) => this.isNodeCaughtUp({ id: peer.id, peer }));
    this.#caughtUpAt = this.#stamp;
  }

  /**
   * Whether the peer must confirm this node's view: it is reachable directly or through a relay. An eligible peer whose
   * link state is uncertain also counts, because it may be leading this node's keys.
   */
  #mustConfirm(peer: Peer): boolean {
    if (this.#excused.get(peer.id) === this.#viewVersion) return false;
    const isUnsure = peer.version() === undefined || peer.isOnProbation() || this.#lostLinks.isUnsure(peer.id);
    const isAwaited = isUnsure && this.#eligibility.isEligible(peer.id);
    return peer.reachable() || this.via(peer.id) !== undefined || isAwaited;
  }

  #canPeersLead(): boolean {
    return [...this.deps.others.values()].every((peer) => peer.reachable() && this.#eligibility.isCaughtUp(peer.id));
  }

  #reachablePeers(): Peer[] {
    return [...this.deps.others.values()].filter((peer) => peer.reachable());
  }

  /** If no primary is eligible, any node may run the commands whose writes merge. */
  #isLeader(placement: Placement, address: Address): boolean {
    const leader = this.leaderOf(placement, address);
    return leader === undefined || leader.peer === undefined;
  }

  #isViewConfirmed(): boolean {
    if (this.#hasStalled || this.#writtenAt !== this.#viewVersion) return false;
    for (const peer of this.deps.others.values()) {
      if (this.#mustConfirm(peer) && this.#confirmed.get(peer.id) !== this.#viewVersion) return false;
    }
    return true;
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
    const [epoch, share] = [Math.max(hybridClock.next(), last + 1, revoked + 1), this.#share];
    this.#publish({ node: self, epoch, claims: share === undefined ? undefined : { version: 1, list: [], share } });
    this.#onEligible();
  }

  /** Applies an eligibility update and announces it to all peers. */
  #publish(update: EligibilityUpdate): void {
    this.#merge([update]);
    void this.#announceToAll();
  }

  #merge(eligibility: readonly EligibilityUpdate[]): void {
    const changed: NodeId[] = [];
    for (const update of eligibility) {
      const viewVersion = this.#eligibility.merge(update, this.#viewVersion + 1);
      if (viewVersion !== undefined) this.#caughtUpAt = 0;
      if (viewVersion === 'eligibility') changed.push(update.node);
    }
    if (changed.length === 0) return;
    this.#claims = new ClaimIndex(
      this.#eligibility.changedSince(0).flatMap(({ node }) => this.#eligibility.claimsOf(node)),
    );
    if (this.#isIneligibleSinceStart) this.#becomeEligibleIfPeersLag();
    this.#viewVersion++;
    this.#stamp++;
    // A peer may have become eligible while its link was on probation. No other node would notify it that it has been
    // revoked again.
    for (const id of changed) {
      const peer = this.deps.others.get(id);
      if (peer?.isOnProbation() === true && this.isIneligible(id)) void this.#announce(peer);
    }
    if (!this.#eligibility.isEligible(this.deps.self) && this.#timer !== undefined) {
      this.work().revoke(() => true);
      this.#becomeEligibleLater(ELIGIBLE_DELAY_MS);
    }
    // If there is still no link by then, the peer has died or is reachable only through a relay.
    for (const peer of this.#awaited()) {
      this.deps.world.timers.after(RECOVERY_DETECTION_MS, () => void this.#lostLinks.lost(peer));
    }
    for (const listener of this.#changeListeners) listener();
    this.#retryWaiters();
  }

  /** Starts the waiting requests, or redirects them if another node now leads their keys. */
  #retryWaiters(): void {
    for (const waiter of this.#waiting.splice(0)) this.begin(waiter);
  }

  /** Resolves once all reachable peers have confirmed this node's view. */
  #announceToAll(): Promise<void> {
    if (this.#announcing !== undefined) return this.#announcing;
    const limit = this.deps.world.timers.after(WAIT_TO_LEAD_MS, () => {
      this.#isSlow = true;
      this.#retryWaiters();
    });
    this.#announcing = this.#announceUntilConfirmed().then(() => {
      limit.stop();
      this.#announcing = undefined;
      this.#isSlow = false;
      this.#retryWaiters();
    });
    return this.#announcing;
  }

  async #announceUntilConfirmed(): Promise<void> {
    const { others, world } = this.deps;
    for (;;) {
      const unconfirmed = [...others.values()].filter(
        (peer) => this.#mustConfirm(peer) && (this.#hasStalled || this.#confirmed.get(peer.id) !== this.#viewVersion),
      );
      const hasStalled = this.#hasStalled;
      const viewVersion = this.#viewVersion;
      const confirmed = await Promise.all(unconfirmed.map((peer) => this.#announce(peer)));
      const allConfirmed = confirmed.every(Boolean);
      // Write all known commits, as the peers did before they confirmed.
      if (allConfirmed && !this.isStopped && this.#writtenAt !== viewVersion)
        await this.work().whenCommitted((key) => this.#leaderOfKey(key)?.peer === undefined);
      if (allConfirmed) this.#writtenAt = viewVersion;
      if (this.isStopped) return;
      if (allConfirmed && hasStalled && viewVersion === this.#viewVersion) this.#hasStalled = false;
      // Until a released claim is announced, this node and the next leader forward requests to each other and neither
      // waits for confirmation, so announce it now.
      if (allConfirmed && viewVersion < this.#claimedAt) continue;
      // Announce changes that arrived meanwhile only if a request or a stall is waiting for confirmation.
      if (allConfirmed && (this.#isViewConfirmed() || (this.#waiting.length === 0 && !this.#hasStalled))) return;
      if (!allConfirmed) await new Promise<void>((resolve) => void world.timers.after(ANNOUNCE_RETRY_MS, resolve));
    }
  }

  /** Sends this node's view to a peer. Returns false if the attempt failed and must be retried. */
  async #announce(peer: Peer): Promise<boolean> {
    const { members, world } = this.deps;
    const viewVersion = this.#viewVersion;
    const confirmed = this.#confirmed.get(peer.id) ?? 0;
    const peerCount = this.#peerIds.length;
    for (let compared = 0; ; compared++) {
      const isLast = members === undefined || compared >= MEMBERSHIP_SYNCS_MAX;
      const note = encodeNote(this.#eligibility, this.#digest(), isLast, confirmed);
      const reply = await queryOrRelay(this, peer, QUERY_KIND.leaders, note);
      // A starved node can keep its link alive without ever confirming. It leads nothing, so treat it as unreachable.
      if (reply === 'timeout' && viewVersion === this.#viewVersion && this.isIneligible(peer.id)) {
        this.#excused.set(peer.id, viewVersion);
      }
      if (typeof reply === 'string') return !this.#mustConfirm(peer);
      const answer = tryDecode(() => readEligibilityMessage(reply));
      if (answer === undefined || !('eligibility' in answer)) {
        world.log.error({ peer: peer.id }, 'invalid response to a leader eligibility announcement');
        return false;
      }
      this.#merge(answer.eligibility);
      // The view has changed meanwhile, so this confirmation is outdated.
      if (viewVersion !== this.#viewVersion) return true;
      if (answer.isLast) {
        this.#confirmed.set(peer.id, viewVersion);
        this.#peersKnown.set(peer.id, peerCount);
        return true;
      }
      await members?.compareWith(peer.id);
      // Wait for the merged membership to take effect.
      await new Promise<void>((resolve) => world.timers.endOfTick(resolve));
      if (viewVersion !== this.#viewVersion) return true;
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
    this.#hasStalled = true;
    this.#stamp++;
    void this.#announceToAll();
  }

  #digest(): Buffer {
    return this.deps.members?.digest() ?? NO_DIGEST;
  }
}

const NO_DIGEST = Buffer.alloc(16);
