/**
 * Estimates which writes may still be on their way to this node, so that merging keeps its metadata no longer than
 * necessary (`cluster/versioning/merging/README.md`). Times are hybrid clock counters.
 *
 * Links report their horizon (`site-view.ts`). Within a cluster, it is estimated as `LAG_US` ago, and stops during a
 * network partition until all nodes have caught up.
 */
import type { PeerSet } from '../membership/peers.js';
import type { Clock } from '../ports/clock.js';
import type { KeyCursor } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { HybridClock } from '../versioning/hybrid-clock.js';
import type { Settling } from '../versioning/merging/revision.js';
import type { LeaderView } from './eligibility/leader-view.js';
import type { SiteView } from './site-view.js';

const LAG_US = 10_000_000;
/** The horizon must pass a time, and then the moment when it did. */
const SETTLING_US = 2 * LAG_US;
const STALLED_US = 3 * SETTLING_US;
/** Smaller differences between the hybrid clock and the wall clock are not recorded. */
const AHEAD_STEP_MS = 1_000;
const ALWAYS = Number.POSITIVE_INFINITY;

export interface HorizonDependencies {
  readonly clock: Clock;
  readonly hybridClock: HybridClock;
  readonly peers: Pick<PeerSet, 'onAdded' | 'onRemoved' | 'values'>;
  readonly leaders: Pick<LeaderView, 'areAllCaughtUp'>;
  readonly site: SiteView;
  /** Whether these peers can acknowledge a write without any other node. */
  readonly mayWrite: (ids: readonly NodeId[]) => boolean;
}

export class Horizon {
  readonly #deps: HorizonDependencies;
  #peerCount = 0;
  #unreachable = 0;
  #mayOthersWrite = false;
  #wasPartitioned = false;
  /** When the cluster was last partitioned, and when any node was last missing or behind. */
  #partitionedAt: number;
  #incompleteAt: number;
  #settled = 0;
  #aheadMs = 0;
  #checkedAt = 0;

  constructor(deps: HorizonDependencies) {
    this.#deps = deps;
    this.#partitionedAt = this.#incompleteAt = deps.hybridClock.nowUs();
    deps.peers.onAdded((peer) => {
      peer.onReachableChange(() => this.#countPeers());
      this.#countPeers();
    });
    deps.peers.onRemoved(() => this.#countPeers());
  }

  /** Whether another site, or the other side of a network partition, may be writing the row. */
  mayConflict(row: KeyCursor): boolean {
    return this.isPartitioned || this.#deps.site.isShared(row);
  }

  /** All writes to the row from before this time have arrived. Infinity unless `mayConflict`. */
  of(row: KeyCursor): number {
    return Math.min(this.#deps.site.horizonOf(row), this.isPartitioned ? this.#settled : ALWAYS);
  }

  /** Whether the horizon has passed `time`, and is not far behind. */
  hasPassed(row: KeyCursor, time: number): boolean {
    return this.of(row) > Math.max(time, this.#deps.hybridClock.nowUs() - STALLED_US);
  }

  /** HOT PATH. `now` is a recent counter. */
  settling(row: KeyCursor, now: number): Settling {
    this.#advance(now);
    const { site } = this.#deps;
    const { isAlone } = this;
    const settled = Math.min(isAlone ? ALWAYS : this.#settled, site.isShared(row) ? site.settled : ALWAYS);
    return {
      settled,
      prunable: isAlone || now - this.#incompleteAt >= SETTLING_US ? settled : 0,
      renewable: this.mayConflict(row) ? settled : ALWAYS,
      aheadMs: this.#aheadMs,
    };
  }

  get isAlone(): boolean {
    return this.#peerCount === 0;
  }

  /** Whether another side of this cluster may be writing, or its writes may still be arriving. */
  get isPartitioned(): boolean {
    if (!this.#wasPartitioned) return false;
    const { hybridClock, leaders } = this.#deps;
    this.#partitionedAt = hybridClock.nowUs();
    this.#wasPartitioned = this.#mayOthersWrite || (this.#peerCount > 0 && !leaders.areAllCaughtUp);
    return this.#wasPartitioned;
  }

  #advance(now: number): void {
    const { clock, hybridClock, leaders } = this.#deps;
    if (this.#unreachable > 0 || (this.#peerCount > 0 && !leaders.areAllCaughtUp)) this.#incompleteAt = now;
    if (Math.abs(now - this.#checkedAt) < LAG_US / 100) return;
    this.#checkedAt = now;
    // Reading the wall clock can advance both clocks, so it comes first.
    const wallMs = clock.nowMs();
    this.#aheadMs = Math.round((hybridClock.nowMs() - wallMs) / AHEAD_STEP_MS) * AHEAD_STEP_MS || 0;
    // No real time passes in a leap of the hybrid clock.
    const calmSince = Math.max(this.#partitionedAt, hybridClock.leaps.at(-1)?.to ?? 0);
    if (!this.isPartitioned && now - calmSince >= SETTLING_US)
      this.#settled = Math.max(this.#settled, now - SETTLING_US);
  }

  #countPeers(): void {
    const { hybridClock, mayWrite, peers } = this.#deps;
    const all = [...peers.values()];
    this.#peerCount = all.length;
    const unreachable = all.flatMap((peer) => (peer.reachable() ? [] : peer.id));
    this.#unreachable = unreachable.length;
    this.#mayOthersWrite = mayWrite(unreachable);
    this.#wasPartitioned ||= this.#mayOthersWrite;
    this.#incompleteAt = hybridClock.nowUs();
  }
}
