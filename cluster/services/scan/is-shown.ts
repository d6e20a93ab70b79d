import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { shownSibling } from '../../versioning/encoded.js';
import { foldedObject } from '../../versioning/folded.js';

/** Whether a plain read with this result would show a value. */
export function isShown(keyspaces: Keyspaces, key: string, object: ObjectBytes, nowMs: number): boolean {
  const newestDecides = keyspaces.of(key).reconcile === 'newest';
  return shownSibling(foldedObject(object, nowMs), nowMs, newestDecides) >= 0;
}
