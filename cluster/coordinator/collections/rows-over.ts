/** What the sweep (`element-sweep.ts`) makes of single rows. Pure. */
import { isLiveRecord } from '../../memory/record.js';
import { type ActorId, actorBytes } from '../../version/actor.js';
import { decodeObject, encodeObject, type ObjectBytes } from '../../version/codec.js';
import { decodeCollection } from '../../version/collection.js';
import { encodeReplacing, highestCounter, newestDot, newestKind, siblingCount } from '../../version/encoded.js';
import { COLLECTION } from '../../version/kinds.js';
import { type Dot, hasSeen } from '../../version/object.js';
import { DELETED } from './element-rows.js';

/**
 * The actor of the tombstones that any node's sweep leaves. It writes nothing else, so a later dot of it takes the place of no element that the
 * sweep has not seen. That is why a row need not be in memory, and may have changed since it was read.
 */
const SWEEPER = 'fffffffe00000000' as ActorId;
const SWEEPER_BYTES = actorBytes(SWEEPER);

/** A row without what is over. Undefined: nothing is. `mint` gives a counter above the one that it gets. */
export function without(
  isOver: (dot: Dot) => boolean,
  object: ObjectBytes,
  mint: (seen: number) => number,
): ObjectBytes | undefined {
  if (!isLiveRecord(object)) return undefined;
  const deleted = (): ObjectBytes => encodeReplacing(object, SWEEPER_BYTES, mint(highestCounter(object)), DELETED);
  if (siblingCount(object) === 1) return isOver(newestDot(object)) ? deleted() : undefined;
  const { clock, siblings } = decodeObject(object);
  const left = siblings.filter(({ dot }) => !isOver(dot));
  if (left.length === siblings.length) return undefined;
  return left.every(({ tombstone }) => tombstone) ? deleted() : encodeObject({ clock, siblings: left });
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
