/** Row names in simulations: `a` is a key, and `a/b` is element `b` of the collection at that key. */

import { type Address, elementName, isElement, type KeyCursor, ownerKey } from '../../../cluster/ring/address.js';
import { Partitioner } from '../../../cluster/ring/partitioner.js';

/** The only database that clients of a simulated cluster use. */
export const DB = 0;
const SEPARATOR = '/';

export function addressNamed(name: string, partitionCount: number, patterns: readonly string[] = []): Address {
  const [owner = '', element] = name.split(SEPARATOR);
  const partitioner = new Partitioner(partitionCount);
  partitioner.setPatterns(patterns);
  const address = partitioner.addressOf(DB, Buffer.from(owner));
  return element === undefined ? address : address.element(element);
}

export function nameOfRow(row: KeyCursor): string {
  return isElement(row) ? `${ownerKey(row)}${SEPARATOR}${elementName(row)}` : row.key;
}
