import { type ObjectBytes, siblingsIn } from '../../versioning/codec.js';
import { newestDot, siblingCount } from '../../versioning/encoded.js';
import type { Dot, VersionVector } from '../../versioning/object.js';
import { isObsolete } from '../../versioning/staged-rows.js';

/**
 * HOT PATH. The dot that decides whether a header hides a live element row. A deletion that covers the newest version
 * must not hide an older, concurrent one.
 */
export function countedDot(row: ObjectBytes, hidden: VersionVector): Dot {
  if (siblingCount(row) === 1) return newestDot(row);
  const dots = liveDots(row);
  return dots.find((dot) => !isObsolete(hidden, dot)) ?? dots[0];
}

export function liveDots(row: ObjectBytes): Dot[] {
  return siblingsIn(row).flatMap(({ dot, tombstone }) => (tombstone ? [] : [dot]));
}
