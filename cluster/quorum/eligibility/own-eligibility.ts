/** Decides what this node declares about itself: when it is eligible, and with which share and claims. */
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { QuorumChanges } from '../../placement/keyspaces/quorum-changes.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { NodeId } from '../../ring/ring.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import { RECOVERY_DETECTION_MS } from '../../wire/limits.js';
import { overlapsAny } from './claims.js';
import type { EligibilityTable, EligibilityUpdate } from './eligibility-table.js';
import { ELIGIBLE_DELAY_MS, LINK_POLL_MS, STEP_DOWN_MS } from './limits.js';
import { OwnShare } from './own-share.js';
import type { PeerStates } from './peer-states.js';
import { type ShareScope, shareScopeOf } from './shares.js';

export interface OwnEligibilityDependencies {
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly self: NodeId;
  readonly hybridClock: HybridClock;
  readonly keyspaces: Pick<Keyspaces, 'rows'>;
  readonly quorumChanges: Pick<QuorumChanges, 'onChange' | 'prefixesWithOtherN'>;
  /** How many nodes are on the ring. */
  readonly memberCount: () => number;
  /** Whether the disk is nearly full, or has a corrupt table. */
  readonly hasDiskFault: () => boolean;
  /** Whether this node is the only primary of some keys. */
  readonly isSolePrimary: () => boolean;
  /** Whether every node understands a share that applies to only some keyspaces. */
  readonly hasShareScopes: () => boolean;
}

export class OwnEligibility {
  readonly share: OwnShare;
  /** Called each time this node becomes eligible. */
  onEligible: () => void = () => undefined;
  #isUnready: () => boolean = () => false;
  #isIneligibleSinceStart = false;
  /** Set while this node is ineligible; makes it eligible again. */
  #timer: Timer | undefined;
  #isStopped = false;

  /** `publish` applies an update and announces it to all peers. */
  constructor(
    private readonly deps: OwnEligibilityDependencies,
    private readonly table: EligibilityTable,
    private readonly peers: PeerStates,
    private readonly publish: (update: EligibilityUpdate) => void,
  ) {
    this.share = new OwnShare(this.#scope(), deps.hasShareScopes);
  }

  /** See `LeaderSelection.start`. */
  start(isUnready: () => boolean, isGradual: boolean): void {
    this.share.scope = this.#scope();
    this.deps.quorumChanges.onChange(() => this.#reviewScope());
    if (isGradual && this.share.isAllowed) this.#beginRamp();
    this.#isUnready = isUnready;
    this.#becomeEligible();
    this.#isIneligibleSinceStart = isUnready() && this.deps.memberCount() > 1;
    if (this.#isIneligibleSinceStart) this.stepDown();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
  }

  /** The prefixes that this node claims. */
  get claimed(): string[] {
    return this.table.claimsOf(this.deps.self).map(({ prefix }) => prefix);
  }

  /** Claims these prefixes, releases all others, and announces the current share. */
  setClaims(prefixes: readonly string[]): void {
    const { hybridClock, self } = this.deps;
    const { epoch, claims } = this.table.of(self);
    const version = Math.max(hybridClock.next(), (claims?.version ?? 0) + 1);
    const list = prefixes.map(
      (prefix) => claims?.list.find((old) => old.prefix === prefix) ?? { prefix, number: version },
    );
    this.publish({ node: self, epoch, claims: { version, list, ...this.share.announced } });
  }

  /** Releases the share permanently. Returns whether that has moved any keys. */
  resign(): boolean {
    this.share.withhold('resigned', this.share.isAllowed);
    if (!this.share.isAllowed || !this.table.isEligible(this.deps.self)) return false;
    this.setClaims([]);
    return true;
  }

  setSlow(isSlow: boolean): void {
    if (this.#isStopped) return;
    this.share.withhold('slow', isSlow && this.share.isAllowed);
    if (!this.share.isAllowed) return;
    if (isSlow) this.setClaims([]);
    else this.#beginRamp();
  }

  /** Call every `STALL_CHECK_MS`. */
  reviewShare(nowMs: number): void {
    const { isSolePrimary, hasDiskFault, memberCount, self } = this.deps;
    const { peers, share } = this;
    const isFull = hasDiskFault() && memberCount() > 1 && isSolePrimary() && share.isAllowed && peers.canAllLead;
    if (share.withhold('full', isFull)) this.setClaims([]);
    if (!share.isWithheld && share.advance(nowMs, this.table.isCaughtUp(self))) this.setClaims(this.claimed);
  }

  stepDown(): void {
    const { self } = this.deps;
    if (this.#timer !== undefined) return;
    this.#becomeEligibleLater(STEP_DOWN_MS);
    this.publish({ node: self, revoked: this.table.of(self).epoch });
  }

  /** HOT PATH. Whether this node leaves its keys to the others, because it may be unable to read or store them. */
  get yieldsForDisk(): boolean {
    return this.deps.hasDiskFault() && !this.deps.isSolePrimary() && this.peers.canAllLead;
  }

  /** Call after each change of the table that leaves this node ineligible. */
  planReturn(): void {
    // After a crash of the whole cluster, an interim leader would start loading large collections, which would delay
    // the transfer back.
    if (this.#isIneligibleSinceStart && this.peers.isAnyKnownToLag) {
      this.#isIneligibleSinceStart = false;
      this.#timer?.stop();
      this.#timer = undefined;
      this.#becomeEligibleLater(0);
    }
    const isUrgent = this.table.eligible().length === 0 && this.peers.hasStableLink;
    this.#becomeEligibleLater(isUrgent ? 0 : ELIGIBLE_DELAY_MS);
  }

  #scope(): ShareScope | undefined {
    return shareScopeOf(this.deps.keyspaces.rows(), this.deps.quorumChanges.prefixesWithOtherN);
  }

  /** A share or claim could move a key to a node that is no primary under its other N, and so give it two leaders. */
  #reviewScope(): void {
    if (this.#isStopped) return;
    const { claimed, share } = this;
    const wasReduced = share.announced.share !== undefined;
    share.scope = this.#scope();
    const kept = claimed.filter((prefix) => !overlapsAny(prefix, this.deps.quorumChanges.prefixesWithOtherN));
    if (wasReduced || share.announced.share !== undefined || kept.length < claimed.length) this.setClaims(kept);
  }

  #beginRamp(): void {
    this.share.beginRamp(this.deps.world.clock.monotonicUs() / 1000);
  }

  /**
   * After `ms`, waits up to `linksMs` more for links to all eligible peers. Without them this node could not lead, nor
   * know which peers must confirm.
   */
  #becomeEligibleLater(ms: number, linksMs = RECOVERY_DETECTION_MS): void {
    if (this.#isStopped) return;
    this.#timer ??= this.deps.world.timers.after(ms, () => {
      this.#timer = undefined;
      if (this.yieldsForDisk || (this.#isUnready() && this.peers.canAllLead)) this.#becomeEligibleLater(LINK_POLL_MS);
      else if (linksMs <= 0 || this.peers.awaited().length === 0) this.#becomeEligible();
      else this.#becomeEligibleLater(LINK_POLL_MS, linksMs - LINK_POLL_MS);
    });
  }

  #becomeEligible(): void {
    const { hybridClock, self } = this.deps;
    const { epoch: last, revoked } = this.table.of(self);
    this.#isIneligibleSinceStart = false;
    const epoch = Math.max(hybridClock.next(), last + 1, revoked + 1);
    const { share, scope } = this.share.announced;
    const claims = share === undefined ? undefined : { version: 1, list: [], share, scope };
    this.publish({ node: self, epoch, claims });
    this.onEligible();
  }
}
