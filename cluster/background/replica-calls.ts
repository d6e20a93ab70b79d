/** Promise wrappers for reads and merges on the local replica. They never reject. */

import type { Address } from '../ring/address.js';
import { type Durability, type Replica, STORED } from '../storage/replica/replica.js';
import type { ObjectBytes } from '../versioning/codec.js';

/**
 * Reads a key's local object from memory or the store. The buffer may have the replica's local metadata after the
 * object.
 */
export function readLocal(replica: Replica, address: Address): Promise<ObjectBytes | null | 'unreadable'> {
  const known = replica.peek(address);
  if (known !== undefined) return Promise.resolve(known);
  return new Promise((resolve) => {
    replica.load(address, {
      loaded: (failure, object) => resolve(failure === undefined ? (object ?? null) : 'unreadable'),
    });
  });
}

/** Resolves to whether the replica has stored the object. */
export function mergeRow(
  replica: Pick<Replica, 'merge'>,
  address: Address,
  object: Buffer,
  durability: Durability,
): Promise<boolean> {
  return new Promise((resolve) => {
    const stored = (failure: unknown): void => resolve(failure === undefined);
    if (replica.merge(address, object, durability, { stored }) === STORED) resolve(true);
  });
}
