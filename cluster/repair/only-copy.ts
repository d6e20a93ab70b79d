/** Decides whether a peer that copies a partition from this node would lack rows that no other node can give it. */
import { readLocal } from '../background/replica-calls.js';
import type { Membership } from '../membership/membership.js';
import type { Keyspaces } from '../placement/keyspaces/keyspaces.js';
import { type Address, isElement } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { Replica } from '../storage/replica/replica.js';
import { decodeObject } from '../versioning/codec.js';
import { withoutTrailer } from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';

interface OnlyCopyNode {
  readonly membership: Membership;
  readonly keyspaces: Keyspaces;
  readonly replica: Replica;
}

/**
 * `n` restricts the copy to keyspaces with this N. Without it, the peer may be replacing its own rows after a long
 * downtime. Other holders may be doing the same, so they do not count as copies of a row that is known to be damaged.
 */
export async function mayLoseRows(
  { membership, keyspaces, replica }: OnlyCopyNode,
  peer: NodeId,
  partition: Partition,
  n: number | undefined,
): Promise<boolean> {
  const others = membership.nodes().filter(({ id }) => id !== membership.self.id && id !== peer);
  const isOnlyCopy = (of: number): boolean => !others.some(({ id }) => membership.holds(id, partition, of));
  const isReplaced = (of: number): boolean => n === undefined && membership.holds(peer, partition, of);
  const isWanted = (of: number): boolean => membership.ring().firstOf(partition, of).includes(peer);
  const copied = n === undefined ? keyspaces.ns.filter((of) => isReplaced(of) || isWanted(of)) : [n];
  const atRisk = copied.filter((of) => isOnlyCopy(of) || isReplaced(of));
  if (atRisk.length === 0) return false;
  // A restart forgets the damage, and the peer may resume its copy past it.
  if (!replica.isWarm(partition)) return true;
  // A corrupt block is permanent, so it must not stop a peer that can get its rows from another node.
  if (replica.damage.hasUnlistedRows(partition) && atRisk.some(isOnlyCopy)) return true;
  for (const address of replica.damage.rowsOf(partition))
    if (atRisk.includes(keyspaces.ofRow(address).n) && (await isStillMissing(replica, address))) return true;
  return false;
}

/** A write may have replaced the row, or the collection that it belongs to. */
async function isStillMissing(replica: Replica, address: Address): Promise<boolean> {
  // Scans skip a damaged row even if the cache has an intact copy, so store that copy.
  // The peer's verification or anti-entropy then finds it.
  replica.storeAgain(address);
  if ((await readLocal(replica, address)) !== 'unreadable') return false;
  if (!isElement(address)) return true;
  const owner = await readLocal(replica, address.owner);
  if (owner === null || owner === 'unreadable') return owner !== null;
  return decodeObject(withoutTrailer(owner)).siblings.some(({ kind, tombstone }) => kind === LARGE && !tombstone);
}
