/** Reads a key at every node of its preference list, for operators who want to see differences. It repairs nothing. */

import { type Role, roleAt } from '../placement/placement.js';
import type { Target } from '../placement/target.js';
import type { PlacementDependencies } from '../quorum/dependencies.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Replica } from '../storage/replica/replica.js';
import { decodeObject } from '../versioning/codec.js';
import { objectLength } from '../versioning/encoded.js';
import { join, type VersionedObject } from '../versioning/object.js';
import { type CallFault, getFrom } from '../wire/peer-calls.js';

/**
 * Why a node's object is unknown. `refused`: after a long downtime the node has not validated its data yet. `failed`: the local store
 * could not read it.
 */
export type ReplicaFault = CallFault | 'failed';

/** One node's response. */
export interface Copy {
  readonly id: NodeId;
  readonly role: Role;
  /** Undefined: the node holds nothing. */
  readonly held: VersionedObject | undefined | ReplicaFault;
}

/** Primaries come first. Never rejects. */
export function inspectReplicas(node: PlacementDependencies, address: Address): Promise<Copy[]> {
  const placement = node.routes.placement(address.partition, node.keyspaces.ofRow(address).n);
  const asked = placement.targets.map(async (target, place): Promise<Copy> => {
    const held = await heldBy(target, node.replica, address);
    return { id: target.id, role: roleAt(placement, place), held };
  });
  return Promise.all(asked);
}

/** The merge of all objects, which every replica should hold. Undefined if no node holds anything. */
export function unionOf(copies: readonly Copy[]): VersionedObject | undefined {
  return copies.reduce<VersionedObject | undefined>((union, { held }) => {
    if (held === undefined || typeof held === 'string') return union;
    return union === undefined ? held : join(union, held);
  }, undefined);
}

async function heldBy({ peer }: Target, replica: Replica, address: Address): Promise<Copy['held']> {
  if (peer === undefined && !replica.serves(address.partition)) return 'refused';
  if (peer === undefined) return readLocal(replica, address);
  const answer = await getFrom(peer, address, 0);
  if (answer === 'nothing' || answer === 'same') return undefined;
  return typeof answer === 'string' ? answer : decodeObject(answer);
}

function readLocal(replica: Replica, address: Address): Promise<Copy['held']> {
  return new Promise((resolve) => {
    // A copy: the record may change while the other nodes are read.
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
