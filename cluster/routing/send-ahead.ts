import type { QuorumDependencies } from '../quorum/dependencies.js';
import { mayBeReaped } from '../quorum/stray-object.js';
import { BUFFER } from '../replica/replica.js';
import type { Address } from '../ring/address.js';
import { objectLength } from '../version/encoded.js';
import { IGNORE_RESULT } from '../wire/ignore-result.js';
import type { Peer } from '../wire/peer.js';

/**
 * Sends what this node has taken in place of primaries to a coordinator, before an operation and on the same link.
 * So a client that wrote here while no primary could be reached finds its write there.
 */
export function sendAhead(node: QuorumDependencies, address: Address, peer: Peer): void {
  const { hints, keyspaces, replica, routes } = node;
  const { n, written, ownPlace } = routes.placement(address.partition, keyspaces.ofRow(address).n);
  if (ownPlace < n) return;
  // If this node holds the key only because the partition moves, the primaries have received it too.
  if (ownPlace < written && !hints.isHinted(address)) return;
  const held = replica.peek(address);
  if (held === undefined || held === null || mayBeReaped(node, held)) return;
  peer.put(IGNORE_RESULT, address, BUFFER, held, objectLength(held));
}
