/**
 * A strict key has one value, and expires by a deletion that is decided like any other write. So it does not come back at a node whose clock is
 * behind. Each transaction sees to that for its keys: before its commands run, and again before it commits.
 */

import { decodeObject, type ObjectBytes, siblingExpiryMs } from '../versioning/codec.js';
import { siblingCount, siblingsOffset, type Written } from '../versioning/encoded.js';
import { foldSiblings } from '../versioning/folded.js';
import { isLive } from '../versioning/object.js';
import { TOMBSTONE } from './held.js';

/** What has to take the place of all that a strict key holds. Undefined: nothing. */
export function tidiedValue(object: ObjectBytes, nowMs: number): Written | undefined {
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
