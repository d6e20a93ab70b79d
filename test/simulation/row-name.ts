/** Row names in simulations: `a` is a key, and `a/b` is element `b` of the collection at that key. */
import { Address, elementName, isElement, type KeyCursor, ownerKey } from '../../cluster/ring/address.js';

/** The only database that clients of a simulated cluster use. */
export const DB = 0;
const SEPARATOR = '/';

export function addressNamed(name: string, partitionCount: number): Address {
  const [owner = '', element] = name.split(SEPARATOR);
  const address = Address.of(DB, Buffer.from(owner), partitionCount);
  return element === undefined ? address : address.element(element);
}

export function nameOfRow(row: KeyCursor): string {
  return isElement(row) ? `${ownerKey(row)}${SEPARATOR}${elementName(row)}` : row.key;
}
