/** Pure functions that remove obsolete versions from element rows, for the sweep (`row-sweep.ts`). */

import { actorBytes } from '../versioning/actor.js';
import type { Written } from '../versioning/codec.js';
import { decodeObject, encodeObject, type ObjectBytes, siblingsIn } from '../versioning/codec.js';
import {
  clockEntryCount,
  encodeReplacing,
  hasHistory,
  highestCounter,
  newestDot,
  newestLiveSibling,
  siblingCount,
  someHistory,
} from '../versioning/encoded.js';
import type { HybridClock } from '../versioning/hybrid-clock.js';
import { ANY_TYPE, hasRunningTtl, readElement } from '../versioning/merging/element-entries.js';
import { isData, isMarker, isTtl } from '../versioning/merging/entries.js';
import { keepsField, rowHistoryOf } from '../versioning/merging/history.js';
import { NO_MARKED_ENTRIES } from '../versioning/merging/idle-actors.js';
import { absentRow, DELETED, entriesOfRow, freedRow, SWEEPER } from '../versioning/merging/row-entries.js';
import { isSubtotal } from '../versioning/merging/subtotals.js';
import {
  type Dot,
  ENCODABLE_CLOCK_ENTRIES_MAX,
  type Sibling,
  truncateClock,
  type VersionVector,
} from '../versioning/object.js';
import { isObsolete } from '../versioning/staged-rows.js';

const SWEEPER_BYTES = actorBytes(SWEEPER);

/**
 * Returns the row without its obsolete siblings, or undefined if it has none. `mint` must return a counter greater than
 * its argument.
 */
export function withoutObsolete(
  isSwept: (dot: Dot) => boolean,
  row: ObjectBytes,
  mint: (seen: number) => number,
): ObjectBytes | undefined {
  if (newestLiveSibling(row, 0) < 0) return undefined;
  const object = withRoomForSweeper(row);
  const deleted = (): ObjectBytes => encodeReplacing(object, SWEEPER_BYTES, mint(highestCounter(object)), DELETED);
  if (siblingCount(object) === 1 && !hasHistory(object)) return isSwept(newestDot(object)) ? deleted() : undefined;
  const { clock, siblings } = decodeObject(object);
  // A tombstone's history or clock removes entries from the other siblings, and no header hides markers.
  const isLeft = (sibling: Sibling): boolean => {
    const { dot, tombstone, value, history } = sibling;
    // An obsolete TTL that an earlier sweep has kept would leave the row due for expiry forever.
    const ttls = dot.actor === SWEEPER ? rowHistoryOf(sibling)?.entries.filter(isTtl) : undefined;
    if (ttls?.some((ttl) => isSwept(dot) || isSwept(ttl.dot))) return false;
    if (tombstone && hasOnlyObsoleteTtls(sibling, isSwept)) return false;
    if (tombstone) return !isSwept(dot) || history !== undefined || value.length > 0;
    // A write that has changed only the TTL leaves nothing if the value is obsolete.
    return (
      !isSwept(dot) && (rowHistoryOf(sibling)?.entries.some((entry) => isData(entry) && !isSwept(entry.dot)) ?? true)
    );
  };
  const left = siblings.filter(isLeft);
  if (left.length === siblings.length) return undefined;
  const rest = siblings.flatMap((sibling) =>
    left.includes(sibling)
      ? []
      : (rowHistoryOf(sibling)?.entries.filter(
          (entry) => isMarker(entry) || (!isSwept(sibling.dot) && !isSwept(entry.dot)),
        ) ?? []),
  );
  if (
    rest.length === 0 &&
    left.every(({ tombstone, value, history }) => tombstone && history === undefined && value.length === 0)
  )
    return deleted();
  if (rest.length === 0) return encodeObject({ clock, siblings: left });
  const dot = { actor: SWEEPER, counter: mint(highestCounter(object)) };
  const kept = { dot, ...absentRow({ ...NO_MARKED_ENTRIES, entries: rest }) };
  return encodeObject({ clock: new Map(clock).set(SWEEPER, dot.counter), siblings: [kept, ...left] });
}

/** Whether the tombstone of an expired field keeps and removes only obsolete entries, apart from markers. */
function hasOnlyObsoleteTtls(tombstone: Sibling, isSwept: (dot: Dot) => boolean): boolean {
  const { clock, entries } = rowHistoryOf(tombstone) ?? NO_MARKED_ENTRIES;
  return (
    entries.some(isTtl) &&
    entries.every((entry) => isMarker(entry) || isSwept(entry.dot)) &&
    [...clock].every(([actor, counter]) => isSwept({ actor, counter }))
  );
}

/** Merges can fill a row's clock, to which the sweep adds its own entry. */
function withRoomForSweeper(row: ObjectBytes): ObjectBytes {
  if (clockEntryCount(row) < ENCODABLE_CLOCK_ENTRIES_MAX) return row;
  return encodeObject(truncateClock(decodeObject(row), ENCODABLE_CLOCK_ENTRIES_MAX - 1, () => true));
}

/**
 * Returns the tombstone for a hash field's row, or undefined unless the field has expired. It keeps the entries while a
 * concurrent renewal could bring them back, or a later write needs them for its markers.
 */
export function expiredField(
  object: ObjectBytes,
  hidden: VersionVector,
  nowMs: number,
  renewable: number,
): Written | undefined {
  const isSwept = newestLiveSibling(object, 0) < 0;
  if (isSwept ? !someHistory(object, keepsField) : !hasHistory(object) && newestLiveSibling(object, nowMs) >= 0)
    return undefined;
  const set = entriesOfRow(ANY_TYPE, siblingsIn(object));
  const isSettled = highestCounter(object) < renewable;
  const freed = freedRow(set);
  if (isSwept) return isSettled ? freed : undefined;
  // A deletion or expiry of the key may have removed the TTL, and not the value.
  const left = set.entries.filter((entry) => isMarker(entry) || !isObsolete(hidden, entry.dot));
  if (hasHistory(object) && [set.entries, left].some((entries) => readElement(ANY_TYPE, '', entries, nowMs)))
    return undefined;
  if (renewable === Number.POSITIVE_INFINITY) return freed;
  // A deletion of the key only hides rows, and could not show a tombstone again.
  if (!isSettled && hasRunningTtl(set.entries, nowMs)) return undefined;
  return isSettled && !set.entries.some((entry) => isMarker(entry) || isSubtotal(entry)) ? freed : absentRow(set);
}

/** Returns a `mint` function for `withoutObsolete`. It reuses one counter for as long as that is high enough. */
export function sweepCounters(hybridClock: HybridClock): (seen: number) => number {
  let counter = hybridClock.next();
  return (seen) => {
    if (seen >= counter) {
      hybridClock.observe(seen);
      counter = hybridClock.next();
    }
    return counter;
  };
}

/** The highest counter in the clock of a collection's rows, apart from the sweep's own tombstones. */
export function newestClientWrite(clock: VersionVector): number {
  return Math.max(0, ...Array.from(clock, ([actor, counter]) => (actor === SWEEPER ? 0 : counter)));
}
