/**
 * Before this node acts as leader, all reachable nodes must confirm its view of eligibility, membership and ownership:
 *
 * ```
 *   this node                                  each reachable node
 *   finds that it should lead some keys
 *   ──── eligibility table, ring digest ─────> merges the table; drains its in-flight work on those keys
 *   starts leading <────────────────────────── confirms
 * ```
 *
 * The view is announced by a node that changes it, by one that gains keys from a change, and as the first message on
 * each new link. The same protocol therefore transfers leadership when a partition moves and when a leader returns.
 */
import { tryDecode } from '../../bytes/byte-fields.js';
import type { World } from '../../ports/world.js';
import type { NodeId } from '../../ring/ring.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { encodeNote, readEligibilityMessage } from './eligibility-message.js';
import type { EligibilityTable, EligibilityUpdate } from './eligibility-table.js';
import type { LeaderWaiter } from './leader-view.js';
import { ANNOUNCE_RETRY_MS, MEMBERSHIP_SYNCS_MAX, WAIT_TO_LEAD_MS } from './limits.js';
import type { LostLinks } from './lost-links.js';
import { queryOrRelay, queryThrough } from './relay.js';

const NO_DIGEST = Buffer.alloc(16);

/** This node's view of membership and partition ownership. */
export interface KnownMembers {
  /** Two nodes with the same view have equal digests. */
  digest(): Buffer;
  /** Merges views with that node, in both directions. */
  compareWith(id: NodeId): Promise<unknown>;
}

interface ConfirmationDependencies {
  readonly world: Pick<World, 'timers' | 'log'>;
  readonly hybridClock: HybridClock;
  readonly hasOrdering: () => boolean;
  readonly others: { values(): Iterable<Peer> };
  /** Undefined if membership is static. */
  readonly members: KnownMembers | undefined;
}

interface Leader {
  isStopped(): boolean;
  merge(eligibility: readonly EligibilityUpdate[]): void;
  /** Writes the known commits on this node's keys. Returns undefined if there are none. */
  whenCommitted(): Promise<unknown> | undefined;
  /** Starts a request that has waited, or redirects it if another node now leads its keys. */
  begin(waiter: LeaderWaiter): void;
}

export class ViewConfirmation {
  /** Incremented on every change of eligibility, membership or ownership. */
  version = 1;
  /** Set after a stall, until all peers have confirmed again. */
  hasStalled = false;
  /** The version of the latest change that may have given this node keys. Older confirmations do not count. */
  #requiredVersion = 1;
  /** Announcements continue up to this version, even if no request waits. */
  #dueVersion = 0;
  /** The latest version that all reachable peers have received. */
  #announcedAt = 0;
  /** The latest version that each peer has confirmed. */
  readonly #confirmed = new Map<NodeId, number>();
  /** For an ineligible peer, the version that it has failed to confirm within the request timeout. */
  readonly #excused = new Map<NodeId, number>();
  /**
   * Peer ids in discovery order. `#peersKnown` maps each peer to the length of the prefix of this list that it is
   * confirmed to know.
   */
  readonly #peerIds: NodeId[] = [];
  readonly #peersKnown = new Map<NodeId, number>();
  /** The version at which this node last finished writing all commits known to it. */
  #writtenAt = 0;
  readonly #waiting: LeaderWaiter[] = [];
  #announcing: Promise<void> | undefined;

  constructor(
    private readonly deps: ConfirmationDependencies,
    private readonly eligibility: EligibilityTable,
    private readonly lostLinks: LostLinks,
    private readonly leader: Leader,
  ) {}

  get isConfirmed(): boolean {
    return this.isConfirmedWithout(undefined);
  }

  /** Whether the view is confirmed, except perhaps by that peer. */
  isConfirmedWithout(id: NodeId | undefined): boolean {
    if (this.hasStalled || this.#writtenAt < this.#requiredVersion) return false;
    for (const peer of this.deps.others.values()) {
      if (peer.id !== id && this.#owesConfirmation(peer, this.#requiredVersion)) return false;
    }
    return true;
  }

  /** Call if the current view may give this node a key that the previous one did not. */
  requireCurrent(): void {
    this.#requiredVersion = this.version;
  }

  get digest(): Buffer {
    return this.deps.members?.digest() ?? NO_DIGEST;
  }

  addPeer(id: NodeId): void {
    if (!this.#peerIds.includes(id)) this.#peerIds.push(id);
  }

  peersKnownTo(id: NodeId): number {
    return this.#peersKnown.get(id) ?? this.#peerIds.length;
  }

  isNewerPeer(id: NodeId, known: number): boolean {
    return this.#peerIds.includes(id, known);
  }

  /** Call when the link to a peer has been lost or replaced. */
  discardConfirmation(id: NodeId): void {
    this.#confirmed.delete(id);
  }

  /**
   * Announces a change that this node has made, also if an earlier announcement is in flight. Until then, a node that
   * has given up keys and their next leader refer requests to each other, and neither waits for confirmation.
   */
  announceChange(): void {
    this.#dueVersion = this.version;
    void this.announceToAll();
  }

  /** Holds a request until the view is confirmed or has changed, for `WAIT_TO_LEAD_MS` at most. */
  wait(waiter: LeaderWaiter): void {
    this.#waiting.push(waiter);
    void this.announceToAll();
  }

  retryWaiters(): void {
    for (const waiter of this.#waiting.splice(0)) this.leader.begin(waiter);
  }

  /** Encodes what has changed since the peer last confirmed. `isLast` ends the comparison of memberships. */
  noteFor(id: NodeId, isLast: boolean, since = this.#confirmed.get(id) ?? 0): Buffer {
    const { hasOrdering, hybridClock } = this.deps;
    return encodeNote(this.eligibility, this.digest, isLast, since, hasOrdering() ? hybridClock.last : undefined);
  }

  /** Resolves once all reachable peers have confirmed this node's view. */
  announceToAll(): Promise<void> {
    if (this.#announcing !== undefined) return this.#announcing;
    const limit = this.deps.world.timers.every(WAIT_TO_LEAD_MS, () => {
      for (const waiter of this.#waiting.splice(0)) waiter.redirect();
    });
    this.#announcing = this.#announceUntilConfirmed().then(() => {
      limit.stop();
      this.#announcing = undefined;
      this.#notifyUnlinked();
      this.retryWaiters();
      if (this.#announcedAt < this.#dueVersion && !this.leader.isStopped()) void this.announceToAll();
    });
    return this.#announcing;
  }

  /** Sends this node's view to a peer. Returns false if the attempt failed and must be retried. */
  async announce(peer: Peer): Promise<boolean> {
    const { members, world } = this.deps;
    const { version } = this;
    const confirmed = this.#confirmed.get(peer.id) ?? 0;
    const peerCount = this.#peerIds.length;
    for (let compared = 0; ; compared++) {
      const isLast = members === undefined || compared >= MEMBERSHIP_SYNCS_MAX;
      const note = this.noteFor(peer.id, isLast, confirmed);
      const reply = await queryOrRelay(this.lostLinks, peer, QUERY_KIND.leaders, note);
      // A starved node can keep its link alive without ever confirming. It leads nothing, so treat it as unreachable.
      if (reply === 'timeout' && version === this.version && this.eligibility.isIneligible(peer.id)) {
        this.#excused.set(peer.id, version);
      }
      if (typeof reply === 'string') return !this.#mustConfirm(peer);
      const answer = tryDecode(() => readEligibilityMessage(reply));
      if (answer === undefined || !('eligibility' in answer)) {
        world.log.error({ peer: peer.id }, 'invalid response to a leader eligibility announcement');
        return false;
      }
      // A leader overwrites keys without reading them, so its writes must be newer than those of its predecessors.
      if ('counter' in answer) this.deps.hybridClock.observe(answer.counter);
      this.leader.merge(answer.eligibility);
      // The view has changed meanwhile, so this confirmation is outdated.
      if (version !== this.version) return true;
      if (answer.isLast) {
        this.#confirmed.set(peer.id, version);
        this.#peersKnown.set(peer.id, peerCount);
        return true;
      }
      await members?.compareWith(peer.id);
      // Wait for the merged membership to take effect.
      await new Promise<void>((resolve) => world.timers.endOfTick(resolve));
      if (version !== this.version) return true;
    }
  }

  async #announceUntilConfirmed(): Promise<void> {
    const { others, world } = this.deps;
    for (;;) {
      const { hasStalled, version } = this;
      const wanted = Math.max(this.#requiredVersion, this.#dueVersion);
      const unconfirmed = [...others.values()].filter((peer) =>
        hasStalled ? this.#mustConfirm(peer) : this.#owesConfirmation(peer, wanted),
      );
      const confirmed = await Promise.all(unconfirmed.map((peer) => this.announce(peer)));
      const allConfirmed = confirmed.every(Boolean);
      if (allConfirmed) this.#announcedAt = version;
      const isComplete = allConfirmed && !unconfirmed.some((peer) => this.#owesConfirmation(peer, wanted));
      // Write all known commits, as the peers did before they confirmed.
      if (isComplete && !this.leader.isStopped() && this.#writtenAt < wanted) await this.leader.whenCommitted();
      if (isComplete) this.#writtenAt = version;
      if (this.leader.isStopped()) return;
      if (allConfirmed && hasStalled && version === this.version) this.hasStalled = false;
      if (allConfirmed && version < this.#dueVersion) continue;
      // Announce changes that arrived meanwhile only if a request or a stall is waiting for confirmation.
      if (allConfirmed && (this.isConfirmed || (this.#waiting.length === 0 && !this.hasStalled))) return;
      if (!allConfirmed) await new Promise<void>((resolve) => void world.timers.after(ANNOUNCE_RETRY_MS, resolve));
    }
  }

  /**
   * An eligible peer may have no link to this node, and no relay yet. No other node would pass the view on, so it is
   * sent through all of them.
   */
  #notifyUnlinked(): void {
    if (this.leader.isStopped()) return;
    const peers = [...this.deps.others.values()];
    for (const { id } of peers.filter((peer) => this.eligibility.isEligible(peer.id) && !this.#mustConfirm(peer))) {
      const note = this.noteFor(id, false);
      for (const via of peers) if (via.reachable()) void queryThrough(via, id, QUERY_KIND.leaders, note);
    }
  }

  #owesConfirmation(peer: Peer, version: number): boolean {
    return (this.#confirmed.get(peer.id) ?? 0) < version && this.#mustConfirm(peer);
  }

  /**
   * Whether the peer must confirm this node's view: it is reachable directly or through a relay. An eligible peer whose
   * link state is uncertain also counts, because it may be leading this node's keys.
   */
  #mustConfirm(peer: Peer): boolean {
    const isExcused = (this.#excused.get(peer.id) ?? 0) >= Math.max(this.#requiredVersion, this.#dueVersion);
    if (isExcused && this.eligibility.isIneligible(peer.id)) return false;
    const isUnsure = peer.version() === undefined || peer.isOnProbation() || this.lostLinks.isUnsure(peer.id);
    const isAwaited = isUnsure && this.eligibility.isEligible(peer.id);
    return peer.reachable() || this.lostLinks.via(peer.id) !== undefined || isAwaited;
  }
}
