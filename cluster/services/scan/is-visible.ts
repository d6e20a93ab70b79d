import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { foldedObject, visibleSibling } from '../../versioning/folded.js';

/** Whether a plain read of this object would return a value. */
export function isVisible(keyspaces: Keyspaces, key: string, object: ObjectBytes, nowMs: number): boolean {
  const newestDecides = keyspaces.of(key).reconcile === 'newest';
  return visibleSibling(foldedObject(object, nowMs), nowMs, newestDecides) >= 0;
}
