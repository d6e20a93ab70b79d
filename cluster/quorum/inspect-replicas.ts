/** Reads the copy of each node of a key, for operators who want to see differences. It repairs nothing. */
import { type CallFault, getFrom } from '../background/peer-calls.js';
import { type Role, roleAt } from '../placement/placement.js';
import type { Target } from '../placement/target.js';
import type { Replica } from '../replica/replica.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { decodeObject } from '../version/codec.js';
import { objectLength } from '../version/encoded.js';
import { join, type VersionedObject } from '../version/object.js';
import type { PlacementDependencies } from './dependencies.js';

/**
 * Why a node's copy is unknown. `refused`: the node was away for long and does not trust its copy yet. `failed`: this
 * node's own store could not read it.
 */
export type ReplicaFault = CallFault | 'failed';

/** What a node answered. */
export interface Copy {
  readonly id: NodeId;
  readonly role: Role;
  /** Undefined: the node holds nothing. */
  readonly held: VersionedObject | undefined | ReplicaFault;
}

/** Asks all nodes of the preference list, primaries first. Never rejects. */
export function inspectReplicas(node: PlacementDependencies, address: Address): Promise<Copy[]> {
  const placement = node.routes.placement(address.partition, node.keyspaces.ofRow(address).n);
  const asked = placement.targets.map(async (target, place): Promise<Copy> => {
    const held = await heldBy(target, node.replica, address);
    return { id: target.id, role: roleAt(placement, place), held };
  });
  return Promise.all(asked);
}

/** The merge of all copies, which is what they should be equal to. Undefined if no node holds anything. */
export function unionOf(copies: readonly Copy[]): VersionedObject | undefined {
  return copies.reduce<VersionedObject | undefined>((union, { held }) => {
    if (held === undefined || typeof held === 'string') return union;
    return union === undefined ? held : join(union, held);
  }, undefined);
}

async function heldBy({ peer }: Target, replica: Replica, address: Address): Promise<Copy['held']> {
  if (peer === undefined && !replica.serves(address.partition)) return 'refused';
  if (peer === undefined) return ownCopy(replica, address);
  const answer = await getFrom(peer, address, 0);
  if (answer === 'nothing' || answer === 'same') return undefined;
  return typeof answer === 'string' ? answer : decodeObject(answer);
}

function ownCopy(replica: Replica, address: Address): Promise<Copy['held']> {
  return new Promise((resolve) => {
    // A copy: the record may change while the others are asked.
    const take = (object: Buffer | undefined) =>
      resolve(object === undefined ? undefined : decodeObject(Buffer.from(object.subarray(0, objectLength(object)))));
    const known = replica.peek(address);
    if (known !== undefined) take(known ?? undefined);
    else {
      replica.load(address, {
        loaded: (failure, object) => (failure === undefined ? take(object) : resolve('failed')),
      });
    }
  });
}
