/** Folding: merges an object's counter and collection siblings into the values that a reader sees. */
import { decodeObject, encodeObject, type ObjectBytes, siblingKind } from './codec.js';
import type { FoldedSibling } from './counter-fold.js';
import { newestLiveSibling, siblingCount, siblingEnd, siblingsOffset } from './encoded.js';
import { COLLECTION, LARGE, VALUE_KINDS } from './kinds.js';
import { isLive, type Sibling } from './object.js';

/**
 * An object whose siblings have been merged, for reading only. The newest stored sibling says nothing about a key's
 * value: a large collection, for example, wins over a newer small one and over a newer deletion.
 */
export type FoldedObject = ObjectBytes & { readonly brand: 'FoldedObject' };

/** Returns the merged values as of `nowMs`, newest first. Pure. */
export function foldSiblings(siblings: readonly Sibling[], nowMs: number): readonly FoldedSibling[] {
  // Nearly all collections have one sibling, so there is nothing to merge.
  const kind = siblings.length === 1 ? siblings[0].kind : undefined;
  if ((kind === COLLECTION || kind === LARGE) && isLive(siblings[0], nowMs)) return siblings;
  return siblings.every((sibling) => sibling.kind === undefined) ? siblings : foldByKind(siblings, nowMs);
}

function foldByKind(siblings: readonly Sibling[], nowMs: number): readonly FoldedSibling[] {
  let values: readonly FoldedSibling[] = siblings.filter(({ kind }) => kind === undefined);
  for (const [code, { fold }] of VALUE_KINDS) {
    const ofKind = siblings.filter(({ kind }) => kind === code);
    if (ofKind.length > 0) values = fold(ofKind, values, nowMs);
  }
  return values;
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
    if (siblingKind(object, at) !== undefined) return false;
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
