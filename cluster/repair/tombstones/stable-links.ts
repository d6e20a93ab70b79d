import type { Peer } from '../../wire/peer.js';
import { STABLE_LINK_MS } from './limits.js';

/**
 * Whether all peers have been reachable for `STABLE_LINK_MS`. Until then, a link that had stalled could still deliver
 * an old write.
 */
export function areLinksStable(peers: Iterable<Pick<Peer, 'view'>>): boolean {
  for (const peer of peers) {
    const { reachable, forMs } = peer.view();
    if (!reachable || forMs < STABLE_LINK_MS) return false;
  }
  return true;
}
