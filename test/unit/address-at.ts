import { Address } from '../../cluster/ring/address.js';
import type { Partition } from '../../cluster/ring/slots.js';

/** Returns an address in the given partition, regardless of where the key hashes to. */
export function addressAt(partition: number, db: number, key: string): Address {
  return new Address(partition as Partition, db, key);
}
