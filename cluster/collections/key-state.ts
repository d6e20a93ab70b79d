/** HOT PATH. Decodes a stored object into the `KeyState` that collection commands work on. */

import type { PlacementDependencies } from '../quorum/dependencies.js';
import type { Address } from '../ring/address.js';
import type { Elements } from '../storage/replica/elements.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { siblingsIn } from '../versioning/codec.js';
import { collectionTypeOf, tombstoneClock } from '../versioning/collection.js';
import { hasKind, siblingCount, someHistory } from '../versioning/encoded.js';
import { foldSiblings } from '../versioning/folded.js';
import { COLLECTION, LARGE } from '../versioning/kinds.js';
import { decodeHeader } from '../versioning/large-collection.js';
import type { MergedCollection } from '../versioning/merging/collection-parts.js';
import { withAwaitedHeader } from '../versioning/merging/header-write.js';
import { keepsHeader } from '../versioning/merging/history.js';
import { asPart } from '../versioning/merging/parts.js';
import type { Sibling, VersionVector } from '../versioning/object.js';
import { isLive } from '../versioning/object.js';
import type { KeyState } from './data-type.js';

const NO_SIBLINGS: readonly Sibling[] = [];
const EMPTY_CLOCK: VersionVector = new Map();

/** The values of the result are slices of `object`. */
export function keyStateOf(
  { keyspaces, replica }: Pick<PlacementDependencies, 'keyspaces' | 'replica'>,
  address: Address,
  object: ObjectBytes | null,
  nowMs: number,
): KeyState {
  const flushedUpTo = replica.flushedUpTo(address.db);
  const stored = object === null ? NO_SIBLINGS : siblingsIn(object);
  const values = object === null ? NO_SIBLINGS : foldSiblings(stored, nowMs);
  if (values.length === 0 || (values.length === 1 && isLive(values[0], nowMs)))
    return { newest: values[0], siblings: NO_SIBLINGS, values, stored, seen: EMPTY_CLOCK, flushedUpTo, nowMs };
  const visible = keyspaces.ofRow(address).reconcile === 'newest' ? values.slice(0, 1) : values;
  const newest = visible.find((value) => isLive(value, nowMs));
  const siblings = values.filter((value) => value !== newest && isLive(value, nowMs));
  return { newest, siblings, values, stored, seen: tombstoneClock(values), flushedUpTo, nowMs };
}

/**
 * Passes the header's `hidden` clock to the replica. Hidden rows are not counted, so replicas match however far each
 * has swept them.
 */
export function hideByHeader(elements: Elements, address: Address, { newest }: KeyState): void {
  if (newest?.kind === LARGE) elements.hide(address, decodeHeader(newest.value).hidden);
}

/**
 * Whether any sibling is the header of a large collection, visible or not. Another sibling can renew an expired one.
 */
export function mayHaveRows(object: ObjectBytes): boolean {
  return hasKind(object, LARGE) || (siblingCount(object) > 1 && someHistory(object, keepsHeader));
}

/**
 * The large collection that the key holds if rows have arrived since its deletion. A newer value of another type wins.
 */
export function awaitingIn({ values: [newest], stored, nowMs }: KeyState): MergedCollection | undefined {
  const merged = withAwaitedHeader(stored.map(asPart), nowMs);
  if (merged === undefined || !isLive(merged.fold(), nowMs)) return undefined;
  const isSame = newest.tombstone
    ? newest.value.length > 0
    : newest.kind === COLLECTION && collectionTypeOf(newest.value) === merged.type;
  return isSame ? merged : undefined;
}
