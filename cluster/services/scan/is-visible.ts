import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { visibleSibling } from '../../versioning/encoded.js';
import { foldedObject } from '../../versioning/folded.js';

/** Whether a plain read of this object would return a value. */
export function isVisible(keyspaces: Keyspaces, key: string, object: ObjectBytes, nowMs: number): boolean {
  const newestDecides = keyspaces.of(key).reconcile === 'newest';
  return visibleSibling(foldedObject(object, nowMs), nowMs, newestDecides) >= 0;
}
