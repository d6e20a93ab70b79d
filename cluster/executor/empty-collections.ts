/**
 * Decides when a many-row collection without elements is deleted. Its rows arrive separately, so it may only seem to be
 * empty.
 */

import { REMOVED_ROWS_MAX } from '../collections/limits.js';
import { highestSeen } from '../quorum/successor.js';
import type { Batch } from './batch.js';
import type { Slot } from './slot.js';

export function isOnlyHeader({ deps }: Batch, slot: Slot): boolean {
  return slot.isManyRows && (slot.manyRows?.size ?? deps.large.verifiedSummary(slot)?.count) === 0;
}

/** Whether merging may have left the collection empty although it has live rows. Only loading it can tell. */
export function mayBeEmpty(batch: Batch, slot: Slot): boolean {
  if (!slot.isManyRows || isHuge(batch, slot)) return false;
  return slot.held.stored.length > 1 || batch.deps.quorum.horizon.mayConflict(slot.address);
}

/** Whether a deletion cannot remove rows singly, because they are too many or this node lacks some. */
export function isHuge({ deps }: Batch, slot: Slot): boolean {
  return (deps.large.verifiedSummary(slot)?.count ?? Number.POSITIVE_INFINITY) > REMOVED_ROWS_MAX;
}

/** Whether a write may treat the key as absent. It must not if only the header has crossed a link so far. */
export function isKnownEmpty(batch: Batch, slot: Slot): boolean {
  if (batch.deps.quorum.site.writeRefusal(slot.address) !== undefined) return false;
  return slot.rowClock.size > 0 || !mayBeRefilled(batch, slot);
}

/** Whether a deletion would spare the elements that only other nodes have. */
export function mayDelete(batch: Batch, slot: Slot): boolean {
  const mayLackRows = slot.key.mayLackRows === true || batch.deps.large.sync.mayLackRows(slot.address);
  if (batch.strict === undefined && mayLackRows) return false;
  // A deletion that cannot list its rows waits for those of other sites.
  return !isHuge(batch, slot) || !slot.awaitsRemoteRows();
}

export function mayDeleteAfterRead(batch: Batch, slot: Slot): boolean {
  if (!mayDelete(batch, slot) || mayBeRefilled(batch, slot)) return false;
  return batch.deps.quorum.site.writeRefusal(slot.address) === undefined;
}

/** Whether further rows, or renewals of expired fields, may be on their way. */
function mayBeRefilled({ deps: { large, quorum }, strict }: Batch, slot: Slot): boolean {
  if (strict !== undefined || !quorum.horizon.mayConflict(slot.address)) return false;
  // The sweep replaces expired fields with tombstones, which are dated after their deadlines.
  if (large.verifiedSummary(slot)?.count !== 0) return true;
  // The header's clock includes a passed deadline of the key.
  const clocks = [slot.keyClock, slot.rowClock, slot.header.hidden];
  return !quorum.horizon.hasPassed(slot.address, Math.max(...clocks.map(highestSeen)));
}
