/** Folding: merges an object's counter and collection siblings into the values that a reader sees. */
import { decodeObject, encodeObject, type ObjectBytes, siblingKind } from './codec.js';
import type { FoldedSibling } from './counter-fold.js';
import { siblingCount, siblingEnd, siblingsOffset } from './encoded.js';
import { COLLECTION, LARGE, VALUE_KINDS } from './kinds.js';
import { isLive, type Sibling } from './object.js';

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

/**
 * Returns the object with its siblings folded, or the same buffer if there is nothing to merge. A folded object is for
 * reading only.
 */
export function foldedObject(object: ObjectBytes, nowMs: number): ObjectBytes {
  const count = siblingCount(object);
  if (count <= 1) return object;
  let at = siblingsOffset(object);
  for (let i = 0; i < count; i++) {
    if (siblingKind(object, at) !== undefined) {
      const { clock, siblings } = decodeObject(object);
      return encodeObject({ clock, siblings: foldSiblings(siblings, nowMs) });
    }
    at = siblingEnd(object, at);
  }
  return object;
}
