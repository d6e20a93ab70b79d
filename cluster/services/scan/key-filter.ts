/** Which keys a scan returns. Replicas apply the filter, so that other keys do not cross the network. */
import { compileKeyGlob, type KeyGlob, literalPrefixOf } from '../../bytes/glob.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import { type ObjectBytes, siblingKind } from '../../versioning/codec.js';
import { collectionTypeOf } from '../../versioning/collection.js';
import { storedValue } from '../../versioning/encoded.js';
import { foldedObject, visibleSibling } from '../../versioning/folded.js';
import { COLLECTION, LARGE } from '../../versioning/kinds.js';

export interface KeyFilter {
  /** A glob, as a binary string. */
  readonly pattern: string;
  /** The name of a type in upper case, or undefined for any type. */
  readonly type: string | undefined;
}

/** A compiled pattern. All names that match it begin with `prefix`. */
export interface NameFilter {
  readonly prefix: string;
  readonly matches: KeyGlob;
}

export function nameFilterOf({ pattern }: KeyFilter): NameFilter {
  return { prefix: literalPrefixOf(pattern), matches: compileKeyGlob(pattern) };
}

/** Whether a plain read of this object would return a value, which has the given type if there is one. */
export function isVisible(
  keyspaces: Keyspaces,
  key: string,
  object: ObjectBytes,
  nowMs: number,
  type: string | undefined,
): boolean {
  const folded = foldedObject(object, nowMs);
  const at = visibleSibling(folded, nowMs, keyspaces.of(key).reconcile === 'newest');
  if (at < 0 || type === undefined) return at >= 0;
  const kind = siblingKind(folded, at);
  if (kind !== COLLECTION && kind !== LARGE) return type === 'STRING';
  return type === collectionTypeOf(storedValue(folded, at)).toUpperCase();
}
