import type { Throttle } from '../../background/throttle.js';
import type { Counters } from '../../counters.js';
import type { PeerSet } from '../../membership/peers.js';
import type { Routes } from '../../placement/routes.js';
import type { World } from '../../ports/world.js';
import type { NodeId } from '../../ring/ring.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { MerkleForest } from './merkle-forest.js';

/** The parts of a node that anti-entropy depends on. */
export interface ExchangeNode {
  readonly world: World;
  readonly replica: Replica;
  readonly forest: MerkleForest;
  readonly peers: Pick<PeerSet, 'values'>;
  readonly routes: Routes;
  readonly hybridClock: HybridClock;
  readonly counters: Counters;
  readonly throttle: Throttle;
  /** Whether this node or the peer is catching up after downtime. Defaults to false. */
  readonly isCatchUpWith?: (peer: NodeId) => boolean;
}
