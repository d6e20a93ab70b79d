/** Questions about all peers that combine their links with their eligibility. */
import { RECOVERY_DETECTION_MS } from '../../wire/limits.js';
import type { Peer } from '../../wire/peer.js';
import type { EligibilityTable } from './eligibility-table.js';

export class PeerStates {
  constructor(
    private readonly peers: { values(): Iterable<Peer> },
    private readonly table: EligibilityTable,
  ) {}

  reachable(): Peer[] {
    return [...this.peers.values()].filter((peer) => peer.reachable());
  }

  /** Eligible peers that are not connected. */
  awaited(): Peer[] {
    return [...this.peers.values()].filter((peer) => !peer.reachable() && this.table.isEligible(peer.id));
  }

  get canAllLead(): boolean {
    return [...this.peers.values()].every((peer) => peer.reachable() && this.table.isCaughtUp(peer.id));
  }

  get isAnyKnownToLag(): boolean {
    return [...this.peers.values()].some(({ id }) => this.table.isKnownToLag(id));
  }

  /** False for a node that was cut off. With W = 1 in any keyspace, such a node has revoked all others. */
  get hasStableLink(): boolean {
    return this.reachable().some((peer) => peer.view().forMs > RECOVERY_DETECTION_MS);
  }
}
