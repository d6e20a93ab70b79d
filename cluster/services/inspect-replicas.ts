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
import { type CallError, getFrom } from '../wire/peer-calls.js';

/**
 * Why a node's object is unknown. `refused`: after a long downtime the node has not validated its data yet. `failed`:
 * the local store could not read it.
 */
export type ReplicaError = CallError | 'failed';

/** One node's response. */
export interface ReplicaState {
  readonly id: NodeId;
  readonly role: Role;
  /** Undefined if the node does not have the key. */
  readonly held: VersionedObject | undefined | ReplicaError;
}

/** Primaries come first. Never rejects. */
export function inspectReplicas(node: PlacementDependencies, address: Address): Promise<ReplicaState[]> {
  const placement = node.routes.placement(address.partition, node.keyspaces.ofRow(address).n);
  const pending = placement.targets.map(async (target, position): Promise<ReplicaState> => {
    const held = await heldBy(target, node.replica, address);
    return { id: target.id, role: roleAt(placement, position), held };
  });
  return Promise.all(pending);
}

/** The merge of all objects, which every replica should hold. Undefined if no node holds anything. */
export function unionOf(replicas: readonly ReplicaState[]): VersionedObject | undefined {
  return replicas.reduce<VersionedObject | undefined>((union, { held }) => {
    if (held === undefined || typeof held === 'string') return union;
    return union === undefined ? held : join(union, held);
  }, undefined);
}

async function heldBy({ peer }: Target, replica: Replica, address: Address): Promise<ReplicaState['held']> {
  if (peer === undefined && !replica.serves(address.partition)) return 'refused';
  if (peer === undefined) return readLocal(replica, address);
  const response = await getFrom(peer, address, 0);
  if (response === 'nothing' || response === 'same') return undefined;
  return typeof response === 'string' ? response : decodeObject(response);
}

function readLocal(replica: Replica, address: Address): Promise<ReplicaState['held']> {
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
