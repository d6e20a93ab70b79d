/** HOT PATH. What an object means for the commands of collections. */

import type { PlacementDependencies } from '../quorum/dependencies.js';
import type { Address } from '../ring/address.js';
import type { Elements } from '../storage/replica/elements.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { siblingsIn } from '../versioning/codec.js';
import { seenBy } from '../versioning/collection-fold.js';
import type { FoldedSibling } from '../versioning/counter-fold.js';
import { newestKind, siblingCount } from '../versioning/encoded.js';
import { foldSiblings } from '../versioning/folded.js';
import { LARGE } from '../versioning/kinds.js';
import { decodeHead } from '../versioning/large-collection.js';
import type { VersionVector } from '../versioning/object.js';
import { isLive } from '../versioning/object.js';
import type { KeyHeld } from './data-type.js';

const NO_SIBLINGS: readonly FoldedSibling[] = [];
const NOTHING_SEEN: VersionVector = new Map();

/** The values of the result are slices of `object`. */
export function keyHeld(
  { keyspaces, replica }: Pick<PlacementDependencies, 'keyspaces' | 'replica'>,
  address: Address,
  object: ObjectBytes | null,
  nowMs: number,
): KeyHeld {
  const flushedUpTo = replica.flushedUpTo(address.db);
  if (object === null) return { newest: undefined, beside: NO_SIBLINGS, seen: NOTHING_SEEN, flushedUpTo, nowMs };
  const values = foldSiblings(siblingsIn(object), nowMs);
  if (values.length === 1 && isLive(values[0], nowMs)) {
    return { newest: values[0], beside: NO_SIBLINGS, seen: NOTHING_SEEN, flushedUpTo, nowMs };
  }
  const shown = keyspaces.ofRow(address).reconcile === 'newest' ? values.slice(0, 1) : values;
  const newest = shown.find((value) => isLive(value, nowMs));
  const beside = values.filter((value) => value !== newest && isLive(value, nowMs));
  return { newest, beside, seen: seenBy(values), flushedUpTo, nowMs };
}

/** Tells the replica which rows the header hides. They do not count, so replicas agree however far each has been swept. */
export function hideUnder(elements: Elements, address: Address, { newest }: KeyHeld): void {
  if (newest?.kind === LARGE) elements.hide(address, decodeHead(newest.value).hidden);
}

export function mayHaveRows(object: ObjectBytes): boolean {
  return siblingCount(object) > 1
    ? siblingsIn(object).some(({ kind }) => kind === LARGE)
    : newestKind(object) === LARGE;
}
