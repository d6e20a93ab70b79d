import type { Address } from '../../cluster/ring/address.js';
import { WRONG_TYPE } from '../../cluster/updates/update-kind.js';
import { type ObjectBytes, siblingExpiryMs, siblingKind } from '../../cluster/versioning/codec.js';
import { type CollectionType, collectionTypeOf } from '../../cluster/versioning/collection.js';
import { keyExpiryOf } from '../../cluster/versioning/collection-expiry.js';
import { siblingValue, storedValue } from '../../cluster/versioning/encoded.js';
import { type FoldedObject, foldedObject, isFolded, visibleSibling } from '../../cluster/versioning/folded.js';
import { COLLECTION, LARGE } from '../../cluster/versioning/kinds.js';
import type { Server } from './server.js';

/** Whether all concurrent writes of the key are kept for the application to merge. If not, only the newest counts. */
export function keepsSiblings(server: Server, address: Address): boolean {
  return server.node.keyspaces.of(address.key).reconcile === 'siblings';
}

/**
 * HOT PATH. Returns the object as clients see it, with concurrent counters and collections merged. Almost always
 * returns `object` unchanged.
 */
export function readable(object: ObjectBytes | undefined, nowMs: number): FoldedObject | undefined {
  if (object === undefined || isFolded(object)) return object;
  return foldedObject(object, nowMs);
}

/** HOT PATH. Returns the offset of the sibling that a plain read returns, or -1 if there is none. */
function visibleOffset(server: Server, address: Address, object: FoldedObject | undefined, nowMs: number): number {
  return object === undefined ? -1 : visibleSibling(object, nowMs, !keepsSiblings(server, address));
}

/** HOT PATH. Whether the sibling at `offset` holds a collection rather than a string. */
export function isCollection(object: FoldedObject, offset: number): boolean {
  const kind = siblingKind(object, offset);
  return kind === COLLECTION || kind === LARGE;
}

/** Returns the key's expiry according to the sibling at `offset`, as Unix time in ms, or 0 for no expiry. */
function visibleExpiryMs(object: FoldedObject, offset: number): number {
  const expiryMs = siblingExpiryMs(object, offset);
  if (expiryMs === 0 || siblingKind(object, offset) !== COLLECTION) return expiryMs;
  return keyExpiryOf({ value: storedValue(object, offset), expiryMs });
}

/** Returns the key's expiry as Unix time in ms, 0 for no expiry, or undefined if the key has no visible value. */
export function expiryOfKey(
  server: Server,
  address: Address,
  object: ObjectBytes | undefined,
  nowMs: number,
): number | undefined {
  const read = readable(object, nowMs);
  const at = visibleOffset(server, address, read, nowMs);
  return read === undefined || at < 0 ? undefined : visibleExpiryMs(read, at);
}

/** Whether a plain read would return a value. */
export function hasVisibleValue(
  server: Server,
  address: Address,
  object: ObjectBytes | undefined,
  nowMs: number,
): boolean {
  return visibleOffset(server, address, readable(object, nowMs), nowMs) >= 0;
}

/** Returns the Redis type name of the visible value, or undefined if there is none. */
export function visibleType(
  server: Server,
  address: Address,
  object: ObjectBytes | undefined,
  nowMs: number,
): 'string' | CollectionType | undefined {
  const read = readable(object, nowMs);
  const at = visibleOffset(server, address, read, nowMs);
  if (read === undefined || at < 0) return undefined;
  return isCollection(read, at) ? collectionTypeOf(storedValue(read, at)) : 'string';
}

/**
 * Returns the visible string as a slice of `object`, undefined if there is no value, or `WRONG_TYPE` for a collection.
 */
export function visibleString(
  server: Server,
  address: Address,
  object: ObjectBytes | undefined,
  nowMs: number,
): Buffer | typeof WRONG_TYPE | undefined {
  const read = readable(object, nowMs);
  const at = visibleOffset(server, address, read, nowMs);
  if (read === undefined || at < 0) return undefined;
  return isCollection(read, at) ? WRONG_TYPE : siblingValue(read, at);
}
