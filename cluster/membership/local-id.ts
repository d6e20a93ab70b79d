/**
 * Determines this node's id. The data directory stores it, regardless of the node's address. With an empty directory,
 * the node takes the id that the cluster knows at its address (the disk was lost), or a new id.
 */
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import type { ClusterView } from './cluster-view.js';
import { ID_BYTES } from './event.js';
import type { Contact, ContactedNode } from './links.js';
import type { Member } from './membership.js';

/** Chooses the id for a node with an empty data directory. `self.id` is the id derived from its address. */
export function chooseNodeId(view: ClusterView, self: Member, random: World['random']): NodeId {
  const here = view.at(self);
  if (here !== undefined) return here.id;
  // The derived id may still belong to a node that has moved away from this address.
  return view.find(self.id) === undefined ? self.id : newId(random);
}

/** Contacts the member's known address. Returns the responding process if it has the member's id. */
export async function processAt(
  contact: Contact,
  random: World['random'],
  { id, host, peerPort }: Member,
): Promise<ContactedNode | undefined> {
  // Connect with a random id, because a node accepts no link from its own id.
  const contacted = await contact({ host, port: peerPort }, newId(random));
  if (typeof contacted === 'string') return undefined;
  contacted.close();
  return contacted.id === id ? contacted : undefined;
}

function newId(random: World['random']): NodeId {
  return random.bytes(ID_BYTES).toString('hex') as NodeId;
}
