/** HOT PATH. What an object means for the commands of collections. */

import type { PlacementDependencies } from '../quorum/dependencies.js';
import { Address } from '../ring/address.js';
import type { ObjectBytes } from '../version/codec.js';
import { siblingsIn } from '../version/codec.js';
import { seenBy } from '../version/collection-fold.js';
import type { FoldedSibling } from '../version/counter-fold.js';
import { foldSiblings } from '../version/folded.js';
import type { VersionVector } from '../version/object.js';
import { isLive } from '../version/object.js';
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
