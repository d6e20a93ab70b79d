/**
 * The entries of an element that has a row of its own. A row with one assignment needs no history, and a row without a
 * visible value is a tombstone that carries its entries. Pure.
 */

import type { ActorId } from '../actor.js';
import type { Written } from '../codec.js';
import type { CollectionType, Element } from '../collection.js';
import { decodeSummed } from '../format-10/sums.js';
import { SUMMED } from '../kinds.js';
import { isSameDot, joinClocks, type Sibling, type VersionVector } from '../object.js';
import { isHidden } from '../staged-rows.js';
import { arePlain, lastWriteOf, plainEntries, readElement, survivingValueEntries } from './element-entries.js';
import { type Entry, type EntrySet, isMarker } from './entries.js';
import { encodeRowHistory, isFreed, rowHistoryOf } from './history.js';
import {
  joinMarks,
  type MarkedClock,
  type MarkedEntries,
  NO_MARKED_ENTRIES,
  NO_MARKS,
  withEntries,
} from './idle-actors.js';
import type { Revision } from './revision.js';

/**
 * The actor for tombstones that no client has asked for, shared by all nodes. It writes nothing else, so its dots never
 * supersede an element that the writer has not seen. The row therefore need not be in memory, and may have changed
 * since it was read.
 */
export const SWEEPER = 'fffffffe00000000' as ActorId;

const EMPTY = Buffer.alloc(0);
export const DELETED: Written = { tombstone: true, expiryMs: 0, value: EMPTY };

/** Merges a row's siblings. Of a sibling that the header hides, only the markers and the clock count. */
export function entriesOfRow(
  type: CollectionType,
  siblings: readonly Sibling[],
  hidden?: VersionVector,
): MarkedEntries {
  const sets = siblings.map((sibling) => {
    const set = rowHistoryOf(sibling) ?? withoutHistory(type, sibling);
    return hidden !== undefined && isHidden(hidden, sibling.dot)
      ? { ...set, entries: set.entries.filter(isMarker) }
      : set;
  });
  if (sets.length <= 1) return sets[0] ?? NO_MARKED_ENTRIES;
  const merge = (a: EntrySet, b: EntrySet): EntrySet => ({
    clock: joinClocks(a.clock, b.clock),
    entries: survivingValueEntries(type, a, b),
  });
  const removing = sets.filter((_, at) => !isFreedRow(siblings[at]));
  const { entries } = removing.reduce<EntrySet>(merge, NO_MARKED_ENTRIES);
  return { clock: sets.map(({ clock }) => clock).reduce(joinClocks), entries, idleSince: joinMarks(sets) };
}

/** The element has the dot of its last write. The row's own dot is newer if a leader has merged its versions. */
export function elementOfRow(
  type: CollectionType,
  name: string,
  siblings: readonly Sibling[],
  hidden: VersionVector,
  nowMs: number,
): Element | undefined {
  const { entries } = entriesOfRow(type, siblings, hidden);
  const visible = entries.filter((entry) => isMarker(entry) || !isHidden(hidden, entry.dot));
  const [{ dot, tombstone, expiryMs, value }] = siblings;
  if (siblings.length > 1 || visible.length < entries.length) return readElement(type, name, visible, nowMs);
  return tombstone || isHidden(hidden, dot) || (expiryMs !== 0 && expiryMs <= nowMs)
    ? undefined
    : { name, dot: lastWriteOf(entries) ?? dot, expiryMs, value };
}

/**
 * Encodes the sibling with the dot `revision.dot` that replaces `before`. `element` is the visible value of `entries`.
 */
export function writtenRow(
  type: CollectionType,
  before: MarkedClock,
  entries: readonly Entry[],
  element: Element | undefined,
  revision: Revision,
): Written {
  const own = withEntries(before, entries, revision);
  // The sibling's dot covers the earlier entries of its actor.
  const isImplied = own.clock.size <= Number(own.clock.has(revision.dot.actor));
  if (element === undefined) return isImplied && entries.length === 0 ? DELETED : absentRow(own);
  const { dot, expiryMs, value } = element;
  const isPlain = isImplied && isSameDot(dot, revision.dot) && arePlain(type, entries, element);
  return { tombstone: false, expiryMs, value, history: isPlain ? undefined : encodeRowHistory(own, value) };
}

export function absentRow(entries: MarkedEntries): Written & { readonly value: Buffer } {
  return { tombstone: true, expiryMs: 0, value: EMPTY, history: encodeRowHistory(entries, undefined) };
}

/**
 * The tombstone of an expired field. Its clock keeps the field from returning out of the collection's base, but removes
 * nothing from a concurrent renewal.
 */
export function freedRow(before: MarkedClock): Written {
  return { ...DELETED, history: encodeRowHistory({ ...before, entries: [] }, undefined, true) };
}

function isFreedRow({ history }: Sibling): boolean {
  return history !== undefined && isFreed(history);
}

function withoutHistory(type: CollectionType, sibling: Sibling): MarkedEntries {
  const { dot, tombstone, kind, expiryMs } = sibling;
  if (dot.actor === SWEEPER) return NO_MARKED_ENTRIES;
  const clock = new Map([[dot.actor, dot.counter]]);
  if (tombstone || (kind !== undefined && kind !== SUMMED)) return { clock, idleSince: NO_MARKS, entries: [] };
  const element = kind === SUMMED ? { dot, expiryMs, ...decodeSummed(sibling.value) } : sibling;
  return { clock, idleSince: NO_MARKS, entries: plainEntries(type, element) };
}
