/**
 * The parts of a node that quorum reads and writes depend on. Higher layers implement `HintKeeper` and `LeaderView`.
 */

import type { Counters } from '../counters.js';
import type { PathCounts } from '../paths.js';
import type { Keyspaces } from '../placement/keyspaces/keyspaces.js';
import type { QuorumChanges } from '../placement/keyspaces/quorum-changes.js';
import type { Routes } from '../placement/routes.js';
import type { LatencyRecorder } from '../ports/latency.js';
import type { World } from '../ports/world.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Sizes } from '../size-limits.js';
import type { Identity } from '../storage/disk/identity.js';
import type { Durability, Replica, StoreResult, WriteWaiter } from '../storage/replica/replica.js';
import type { Thresholds } from '../thresholds.js';
import type { ActorId } from '../versioning/actor.js';
import type { HybridClock } from '../versioning/hybrid-clock.js';
import type { LeaderView } from './eligibility/leader-view.js';
import type { HedgeQueue } from './hedge.js';
import type { Horizon } from './horizon.js';
import type { LeaseGrants } from './leases/lease-grants.js';
import type { ReadLeases } from './leases/read-leases.js';
import type { SiteView } from './site-view.js';
import type { TypeGate } from './type-gate.js';
import type { WritesInFlight } from './writes-in-flight.js';

/** Records which nodes have missed writes of which keys, for hinted handoff. */
export interface HintKeeper {
  /** Records that `target` missed a write of this key. Does not wait for the hint to be stored. */
  note(target: NodeId, address: Address): void;
  /**
   * Like `note`, but used when this node is a fallback for `target`. Returns STORED if the hint is already as durable
   * as requested; otherwise calls `waiter` once it is. A hint over the limits is dropped and counted, but still
   * reported as stored, because the object itself is kept.
   */
  keep(target: NodeId, address: Address, durability: Durability, waiter: WriteWaiter): StoreResult;
  /** Returns the elements of the collection `owner` that have hints for `target`. */
  missedElements(target: NodeId, owner: Address): readonly Address[];
  /** Whether this node knows of any node that has missed writes of the key. */
  isHinted(address: Address): boolean;
}

/** Dependencies for locating the replicas of a key. */
export interface PlacementDependencies {
  readonly replica: Replica;
  readonly routes: Routes;
  readonly keyspaces: Keyspaces;
}

/** Dependencies for building the new version of an object. */
export interface VersioningDependencies {
  readonly replica: Replica;
  readonly identity: Identity;
  readonly hybridClock: HybridClock;
  readonly counters: Counters;
  readonly site: SiteView;
  readonly clockEntriesMax: number;
  readonly sizes: Sizes;
  /** Whether an actor belongs to a current member of the cluster, as far as this node knows. */
  isMember(actor: ActorId): boolean;
}

export interface ReadDependencies extends PlacementDependencies {
  readonly world: World;
  readonly hybridClock: HybridClock;
  readonly counters: Counters;
  readonly hints: HintKeeper;
  readonly hedges: HedgeQueue;
  readonly leaseGrants: LeaseGrants;
  readonly leaders: LeaderView;
  readonly quorumChanges: QuorumChanges;
  readonly getLatency: LatencyRecorder;
  /**
   * A fallback's objects that are older than this are not passed to primaries (see `mayBeReaped`). At most the
   * tombstone grace period.
   */
  readonly strayCopyMaxMs: number;
}

export interface WriteDependencies extends PlacementDependencies, VersioningDependencies {
  readonly world: World;
  readonly hints: HintKeeper;
  readonly writes: WritesInFlight;
  readonly leases: ReadLeases;
  readonly leaseGrants: LeaseGrants;
  readonly leaders: LeaderView;
  readonly putLatency: LatencyRecorder;
  readonly thresholds: Thresholds;
  readonly paths: PathCounts;
}

/** For the layers that both read and write, as the leader of keys. */
export type QuorumDependencies = ReadDependencies &
  WriteDependencies & { readonly horizon: Horizon; readonly types: TypeGate };
