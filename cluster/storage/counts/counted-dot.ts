import { type ObjectBytes, siblingsIn } from '../../versioning/codec.js';
import { newestDot, siblingCount } from '../../versioning/encoded.js';
import { type Dot, isSameDot, type VersionVector } from '../../versioning/object.js';
import { isHidden, isObsolete } from '../../versioning/staged-rows.js';

/**
 * HOT PATH. The dot that decides whether a header hides a live element row. The row is visible if any version is: the
 * newest may be deleted, or may await a header that never arrives.
 */
export function countedDot(row: ObjectBytes, hidden: VersionVector): Dot {
  if (siblingCount(row) === 1) return newestDot(row);
  const dots = liveDots(row);
  return dots.find((dot) => !isHidden(hidden, dot)) ?? dots.find((dot) => !isObsolete(hidden, dot)) ?? dots[0];
}

/** HOT PATH. Whether a row has several versions, including a live one at `dot`. */
export function hasSiblingAt(row: ObjectBytes, dot: Dot): boolean {
  return siblingCount(row) > 1 && liveDots(row).some((each) => isSameDot(each, dot));
}

export function liveDots(row: ObjectBytes): Dot[] {
  return siblingsIn(row).flatMap(({ dot, tombstone }) => (tombstone ? [] : [dot]));
}
