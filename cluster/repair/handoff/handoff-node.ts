import type { Governor } from '../../background/governor.js';
import type { Counters } from '../../counters.js';
import type { PeerSet } from '../../membership/peers.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import type { Store } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import { durabilityPlan } from '../../quorum/durability.js';
import type { Address } from '../../ring/address.js';
import { type Durability, FSYNC, LOG, type Replica } from '../../storage/replica/replica.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';

/** The parts of the node that handoff uses. */
export interface HandoffNode {
  readonly world: Pick<World, 'clock' | 'timers' | 'log'>;
  readonly hybridClock: HybridClock;
  readonly store: Store;
  readonly replica: Replica;
  readonly peers: PeerSet;
  readonly routes: Routes;
  readonly keyspaces: Keyspaces;
  readonly counters: Counters;
  readonly governor: Governor;
}

/** Whether this node keeps the key for itself: it is a primary, will be one, or has not handed the key over yet. */
export function ownsKey({ routes, keyspaces }: HandoffNode, address: Address): boolean {
  return routes.placement(address.partition, keyspaces.ofRow(address).n).isOwn;
}

/** How safe a copy must be at another node before it is removed here: as the keyspace asks, and at least in the log. */
export function handoffDurability({ keyspaces }: HandoffNode, address: Address): Durability {
  return durabilityPlan(keyspaces.ofRow(address)).remote === FSYNC ? FSYNC : LOG;
}
