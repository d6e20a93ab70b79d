/** What the sweep (`element-sweep.ts`) makes of single rows. Pure. */
import { isLiveRecord } from '../../memory/record.js';
import type { Address } from '../../ring/address.js';
import { decodeObject, encodeObject, type ObjectBytes } from '../../version/codec.js';
import { decodeCollection } from '../../version/collection.js';
import { newestDot, newestKind, siblingCount } from '../../version/encoded.js';
import { COLLECTION } from '../../version/kinds.js';
import { type Dot, hasSeen } from '../../version/object.js';
import type { RowPut } from '../copies/row-put.js';
import { DELETED } from './element-rows.js';

/** The write that takes from a row what is over, if anything is. `isPresent`: the replica has just this. Otherwise what has come since stays. */
export function without(
  isOver: (dot: Dot) => boolean,
  address: Address,
  object: ObjectBytes | null | undefined,
  isPresent: boolean,
): RowPut[] {
  if (!object || !isLiveRecord(object)) return [];
  if (siblingCount(object) === 1) {
    if (!isOver(newestDot(object))) return [];
    return [{ address, context: isPresent ? undefined : decodeObject(object).clock, written: [DELETED] }];
  }
  const { clock, siblings } = decodeObject(object);
  const left = siblings.filter(({ dot }) => !isOver(dot));
  if (left.length === siblings.length) return [];
  if (!left.some(({ tombstone }) => !tombstone)) return [{ address, context: clock, written: [DELETED] }];
  return [{ address, context: undefined, written: [], made: encodeObject({ clock, siblings: left }) }];
}

/**
 * Which writes a small collection has seen that are older than all its elements, as those of a deleted one under the same key are. They can't be
 * its own rows: these would have the dot of its last write.
 */
export function removedBefore(value: Buffer): (written: Dot) => boolean {
  const { clock, elements } = decodeCollection(value);
  const oldest = elements.reduce((least, { dot }) => Math.min(least, dot.counter), elements[0]?.dot.counter ?? 0);
  return (written) => written.counter < oldest && hasSeen(clock, written);
}

/** Whether the row says what has become of a large collection. No row, or a small collection, may be all that these replicas have heard. */
export function isProof(head: ObjectBytes | null): boolean {
  return head !== null && newestKind(head) !== COLLECTION;
}
