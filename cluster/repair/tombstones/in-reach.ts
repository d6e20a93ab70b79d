import type { Peer } from '../../wire/peer.js';
import { IN_REACH_MS } from './limits.js';

/**
 * Whether this node has reached all others for some seconds. Then no link holds a message back that was sent before: one that stood still
 * may deliver it as it comes to life again.
 */
export function areInReach(peers: Iterable<Pick<Peer, 'view'>>): boolean {
  for (const peer of peers) {
    const { reachable, forMs } = peer.view();
    if (!reachable || forMs < IN_REACH_MS) return false;
  }
  return true;
}
