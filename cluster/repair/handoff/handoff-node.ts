import type { Throttle } from '../../background/throttle.js';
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
  readonly throttle: Throttle;
}

/** Whether this node is a primary, receiver or retiring holder of the key, rather than a fallback. */
export function ownsKey({ routes, keyspaces }: HandoffNode, address: Address): boolean {
  return routes.placement(address.partition, keyspaces.ofRow(address).n).isOwn;
}

/**
 * The durability required at the target before the local object may be removed: that of the keyspace, but at least LOG.
 */
export function handoffDurability({ keyspaces }: HandoffNode, address: Address): Durability {
  return durabilityPlan(keyspaces.ofRow(address)).remote === FSYNC ? FSYNC : LOG;
}
