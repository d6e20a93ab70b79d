/**
 * Normalizes keys in strict mode. A strict key has a single value, and expires through a delete that is committed like
 * any other write, so it cannot reappear on a node with a slow clock. Each transaction normalizes its keys before its
 * commands run and again before it commits.
 */

import { decodeObject, type ObjectBytes, siblingExpiryMs, type Written } from '../versioning/codec.js';
import { siblingCount, siblingsOffset } from '../versioning/encoded.js';
import { foldSiblings } from '../versioning/folded.js';
import { isLive } from '../versioning/object.js';
import { TOMBSTONE } from './update-kind.js';

/** Returns the value or tombstone that must replace a strict key's siblings, or undefined if no write is needed. */
export function normalizedValue(object: ObjectBytes, nowMs: number): Written | undefined {
  const count = siblingCount(object);
  if (count === 0 || (count === 1 && siblingExpiryMs(object, siblingsOffset(object)) === 0)) return undefined;
  const { siblings } = decodeObject(object);
  const [newest, ...others] = foldSiblings(siblings, nowMs);
  const hasOthers = others.some((value) => isLive(value, nowMs));
  if (newest === undefined || !isLive(newest, nowMs)) {
    return hasOthers || siblings.some(({ expiryMs }) => expiryMs !== 0) ? TOMBSTONE : undefined;
  }
  const { kind, expiryMs, value } = newest;
  return hasOthers ? { tombstone: false, ...(kind !== undefined && { kind }), expiryMs, value } : undefined;
}
