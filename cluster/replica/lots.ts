/**
 * A *lot*: many elements of a long collection that come or go together. Hardly anybody will write them again soon, so the journal would save
 * nothing, and they would push other keys out of memory. They *pass*: the next batch writes their own rows, and then they leave memory. Their
 * writer waits for that, so no more of them are in memory than are under way.
 */
import type { Collections } from '../census/collections.js';
import { SETTLED } from '../memory/entry.js';
import type { ObjectCache } from '../memory/object-cache.js';
import { DEAD, isLiveRecord } from '../memory/record.js';
import type { Space } from '../memory/space.js';
import { isElement } from '../ring/address.js';
import type { RowGroup } from '../version/row-group.js';
import { LOT_COLLECTION_MIN, LOT_ROWS_MIN } from './limits.js';

interface Parts {
  readonly cache: ObjectCache;
  readonly collections: Collections;
  readonly space: Space;
}

/** `entries`: the ids of the rows' entries, before they are written. */
export function isLot(
  { cache, collections, space }: Parts,
  entries: readonly number[],
  { addresses, objects, isWhole }: RowGroup,
): boolean {
  // Where keys are evicted, dead versions are looked for in memory.
  if (entries.length < LOT_ROWS_MIN || isWhole || space.bytesMax !== Number.POSITIVE_INFINITY) return false;
  if ((collections.count(addresses[entries.length - 1].owner) ?? 0) < LOT_COLLECTION_MIN) return false;
  const entry = cache.table.walker();
  return entries.every((id, index) => {
    cache.table.moveTo(id, entry);
    // The head may be written with them.
    if (!isElement(entry)) return index === 0;
    return entry.generation === SETTLED && (entry.standing === DEAD || !isLiveRecord(objects[index]));
  });
}
