/** Folding: merges an object's siblings into the values that a reader sees (`merging/README.md`). */
import {
  decodeObject,
  encodeObject,
  type ObjectBytes,
  SIBLING_HEADER_BYTES,
  siblingHasHistory,
  siblingKind,
} from './codec.js';
import { newestLiveSibling, siblingCount, siblingEnd, siblingsOffset } from './encoded.js';
import { foldFormat10 } from './format-10/fold.js';
import { isSketch, startsLikeSketch, uniteSketches } from './hyperloglog/sketch.js';
import { COLLECTION, LARGE } from './kinds.js';
import { foldHistories } from './merging/fold.js';
import { isBare, isRowHistory, originIn } from './merging/history.js';
import { isLive, NEVER_WRITTEN, type Sibling } from './object.js';

/**
 * An object whose siblings have been merged, for reading only. The newest stored sibling says nothing about a key's
 * value: a large collection, for example, wins over a newer small one and over a newer deletion.
 */
export type FoldedObject = ObjectBytes & { readonly brand: 'FoldedObject' };

/** Returns the merged values as of `nowMs`, newest first. Pure. */
export function foldSiblings(siblings: readonly Sibling[], nowMs: number): readonly Sibling[] {
  // Nearly all collections have one sibling, so there is nothing to merge.
  const kind = siblings.length === 1 ? siblings[0].kind : undefined;
  if ((kind === COLLECTION || kind === LARGE) && isLive(siblings[0], nowMs)) return siblings;
  if (siblings.length === 1) {
    const [{ dot, tombstone, expiryMs, value, history }] = siblings;
    // A deleted collection, such as an empty queue.
    if (tombstone && value.length > 0 && history && isBare(history)) return [{ dot, tombstone, expiryMs, value }];
    // A counter, or a string whose TTL was changed. As for a plain read, its history need not be decoded.
    if (kind === undefined && history && !isRowHistory(history) && isLive(siblings[0], nowMs))
      return [{ dot: originIn(history) ?? NEVER_WRITTEN, tombstone, expiryMs, value }];
  }
  if (siblings.some(({ history }) => history !== undefined))
    return withUnitedSketches(foldHistories(siblings, nowMs), nowMs);
  return withUnitedSketches(
    siblings.some((each) => each.kind !== undefined) ? foldFormat10(siblings, nowMs) : siblings,
    nowMs,
  );
}

/** If the newest live value is a HyperLogLog, the other live ones become part of it, whatever their origin. */
function withUnitedSketches(values: readonly Sibling[], nowMs: number): readonly Sibling[] {
  if (values.length < 2) return values;
  const live = values.filter((value) => isLive(value, nowMs));
  const [newest, ...others] = live.filter(({ kind, value }) => kind === undefined && isSketch(value));
  if (others.length === 0 || newest !== live[0]) return values;
  const value = uniteSketches(
    newest.value,
    others.map((other) => other.value),
  );
  return values.flatMap((each) => (each === newest ? [{ ...newest, value }] : others.includes(each) ? [] : [each]));
}

/** Returns the object with its siblings folded, or the same buffer if there is nothing to merge. */
export function foldedObject(object: ObjectBytes, nowMs: number): FoldedObject {
  return (isFolded(object) ? object : encodeFolded(object, nowMs)) as FoldedObject;
}

function encodeFolded(object: ObjectBytes, nowMs: number): ObjectBytes {
  const { clock, siblings } = decodeObject(object);
  return encodeObject({ clock, siblings: foldSiblings(siblings, nowMs) });
}

/** HOT PATH. Whether there is nothing to merge: the object has one sibling, or only plain strings and tombstones. */
export function isFolded(object: ObjectBytes): object is FoldedObject {
  const count = siblingCount(object);
  if (count <= 1) return true;
  for (let left = count, at = siblingsOffset(object); left > 0; left--, at = siblingEnd(object, at)) {
    if (siblingKind(object, at) !== undefined || siblingHasHistory(object, at)) return false;
    if (startsLikeSketch(object, at + SIBLING_HEADER_BYTES)) return false;
  }
  return true;
}

/**
 * HOT PATH. Returns the offset of the sibling that a plain read sees at `nowMs`, or -1. With `newestDecides`, only the
 * newest sibling qualifies, so a deleted or expired value does not expose an older one.
 */
export function visibleSibling(object: FoldedObject, nowMs: number, newestDecides: boolean): number {
  const at = newestLiveSibling(object, nowMs);
  return newestDecides && at !== siblingsOffset(object) ? -1 : at;
}
