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

/** `n` restricts the copy to keyspaces with this N. The peer's own rows do not count, because the copy may replace them. */
export async function mayLoseRows(
  { membership, keyspaces, replica }: OnlyCopyNode,
  peer: NodeId,
  partition: Partition,
  n: number | undefined,
): Promise<boolean> {
  const others = membership.nodes().filter(({ id }) => id !== membership.self.id && id !== peer);
  const isOnlyCopy = (of: number): boolean => !others.some(({ id }) => membership.holds(id, partition, of));
  if (!isOnlyCopy(n ?? Math.max(...keyspaces.ns))) return false;
  // A restart forgets the damage, and the peer may resume its copy past it.
  if (!replica.isWarm(partition)) return true;
  const damaged = replica.damage.rowsOf(partition);
  if (damaged === undefined) return true;
  for (const address of damaged) {
    const isCopied = n === undefined || keyspaces.ofRow(address).n === n;
    if (isCopied && (await isStillMissing(replica, address))) return true;
  }
  return false;
}

/** A write may have replaced the row, or the collection that it belongs to. */
async function isStillMissing(replica: Replica, address: Address): Promise<boolean> {
  if ((await readLocal(replica, address)) !== 'unreadable') return false;
  if (!isElement(address)) return true;
  const owner = await readLocal(replica, address.owner);
  if (owner === null || owner === 'unreadable') return owner !== null;
  return decodeObject(withoutTrailer(owner)).siblings.some(({ kind, tombstone }) => kind === LARGE && !tombstone);
}
