/**
 * A strict key has one value, and expires by a deletion that is decided like any other write. So it does not come back at a node whose clock is
 * behind. Each transaction sees to that for its keys: before its commands run, and again before it commits.
 */
import type { Failure } from '../../failure.js';
import { decodeObject, type ObjectBytes, siblingExpiryMs } from '../../version/codec.js';
import { siblingCount, siblingsOffset, type Written } from '../../version/encoded.js';
import { foldSiblings } from '../../version/folded.js';
import { isLive } from '../../version/object.js';
import { TOMBSTONE } from '../changes/held.js';
import type { Coordination } from '../coordination.js';
import type { ViewedKey, ViewedKeys } from './viewed-keys.js';
import { writeKey } from './write-key.js';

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

/** For a key without changes that are not in its object yet. */
export function tidyKey(node: Coordination, keys: ViewedKeys, viewed: ViewedKey): Failure | undefined {
  const { object, taken } = viewed;
  if (object === null) return undefined;
  const nowMs = node.world.clock.nowMs();
  // All fields of a large hash have expired.
  const isEmptied = object === taken.object && taken.summary?.count === 0 && viewed.lent?.key.isMissing !== false;
  const written = isEmptied ? TOMBSTONE : tidiedValue(object, nowMs);
  if (written === undefined) return undefined;
  const values = object === taken.object ? foldSiblings(decodeObject(object).siblings, nowMs).length : 1;
  if (values > 1) {
    node.counters.strict_siblings_settled++;
    node.world.log.warn({ key: taken.address.key, values }, 'a strict key had siblings: the newest stays');
  }
  return writeKey(node, keys, viewed, undefined, [written]);
}
