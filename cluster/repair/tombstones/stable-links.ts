import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { STABLE_LINK_MS } from './limits.js';

/**
 * The sorted ids of the unreachable peers, or undefined unless every peer has been in its state for `STABLE_LINK_MS`.
 * Until then, a link that had stalled could still deliver an old write.
 */
export function stablyAbsent(peers: Iterable<Pick<Peer, 'id' | 'isOnProbation' | 'view'>>): NodeId[] | undefined {
  const absent: NodeId[] = [];
  for (const peer of peers) {
    const { reachable, forMs } = peer.view();
    if (forMs < STABLE_LINK_MS || peer.isOnProbation()) return undefined;
    if (!reachable) absent.push(peer.id);
  }
  return absent.sort();
}
