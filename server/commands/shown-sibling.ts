import type { Address } from '../../cluster/ring/address.js';
import { WRONG_TYPE } from '../../cluster/updates/held.js';
import { type ObjectBytes, siblingExpiryMs, siblingKind } from '../../cluster/versioning/codec.js';
import { type CollectionType, collectionTypeOf } from '../../cluster/versioning/collection.js';
import { keyExpiryOf } from '../../cluster/versioning/collection-expiry.js';
import { shownSibling, siblingCount, siblingValue, storedValue } from '../../cluster/versioning/encoded.js';
import { foldedObject } from '../../cluster/versioning/folded.js';
import { COLLECTION, LARGE } from '../../cluster/versioning/kinds.js';
import type { Server } from './server.js';

/** Whether all concurrent writes of the key are kept for the application to merge. If not, only the newest counts. */
export function keepsSiblings(server: Server, address: Address): boolean {
  return server.node.keyspaces.of(address.key).reconcile === 'siblings';
}

/**
 * HOT PATH. The object as clients read it: counters from several nodes are merged into one sibling. Almost always this
 * is the object itself.
 */
export function readable(server: Server, object: ObjectBytes | undefined): ObjectBytes | undefined {
  if (object === undefined || siblingCount(object) === 1) return object;
  return foldedObject(object, server.clock.nowMs());
}

/**
 * HOT PATH. The offset of the sibling in `object` (see `readable`) that a plain read shows now. -1 if there is none.
 */
export function shownAt(server: Server, address: Address, object: ObjectBytes | undefined): number {
  return object === undefined ? -1 : shownSibling(object, server.clock.nowMs(), !keepsSiblings(server, address));
}

/** HOT PATH. Whether the value of the sibling at `offset` is a collection, and so no string. */
export function isCollection(object: ObjectBytes, offset: number): boolean {
  const kind = siblingKind(object, offset);
  return kind === COLLECTION || kind === LARGE;
}

/** When the key expires whose sibling at `offset` is shown: ms since 1970; 0: never. */
function shownExpiryMs(object: ObjectBytes, offset: number): number {
  const expiryMs = siblingExpiryMs(object, offset);
  if (expiryMs === 0 || siblingKind(object, offset) !== COLLECTION) return expiryMs;
  return keyExpiryOf({ value: storedValue(object, offset), expiryMs });
}

/** When the key expires: ms since 1970; 0: never. Undefined if a plain read shows nothing. */
export function expiryOfKey(server: Server, address: Address, object: ObjectBytes | undefined): number | undefined {
  const read = readable(server, object);
  const at = shownAt(server, address, read);
  return read === undefined || at < 0 ? undefined : shownExpiryMs(read, at);
}

/** Whether a plain read shows a value. */
export function isShown(server: Server, address: Address, object: ObjectBytes | undefined): boolean {
  return shownAt(server, address, readable(server, object)) >= 0;
}

/** The type of the value that a plain read shows now, as Redis names it. Undefined if there is none. */
export function shownType(
  server: Server,
  address: Address,
  object: ObjectBytes | undefined,
): 'string' | CollectionType | undefined {
  const read = readable(server, object);
  const at = shownAt(server, address, read);
  if (read === undefined || at < 0) return undefined;
  return isCollection(read, at) ? collectionTypeOf(storedValue(read, at)) : 'string';
}

/**
 * The string that a plain read shows now, as a slice of `object`. Undefined if there is nothing, and the error if it is a
 * collection.
 */
export function shownString(
  server: Server,
  address: Address,
  object: ObjectBytes | undefined,
): Buffer | typeof WRONG_TYPE | undefined {
  const read = readable(server, object);
  const at = shownAt(server, address, read);
  if (read === undefined || at < 0) return undefined;
  return isCollection(read, at) ? WRONG_TYPE : siblingValue(read, at);
}
