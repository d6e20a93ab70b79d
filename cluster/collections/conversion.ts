/**
 * Pure functions that convert a one-row collection into element rows. They are used when a collection outgrows one row,
 * and to merge a one-row sibling into a many-row collection. Elements keep their dots, so a conversion never overrides
 * a concurrent write. The exception is an element whose row a sweep has deleted (`isSwept`).
 */

import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { decodeObject, encodeObject, siblingsIn } from '../versioning/codec.js';
import type { Collection, Element } from '../versioning/collection.js';
import { decodeCollection } from '../versioning/collection.js';
import { FLOOR, isDeleted, withFloor } from '../versioning/deletion-floor.js';
import { siblingCount } from '../versioning/encoded.js';
import { mergeCollections } from '../versioning/format-10/collection-fold.js';
import { COUNTERS_PER_MS } from '../versioning/hybrid-clock.js';
import { COLLECTION, LARGE } from '../versioning/kinds.js';
import type { LargeHeader } from '../versioning/large-collection.js';
import { decodeHeader } from '../versioning/large-collection.js';
import { SWEEPER } from '../versioning/merging/row-entries.js';
import type { Dot, Sibling, VersionVector } from '../versioning/object.js';
import { hasSeen, isLive, joinClocks, newerDotFirst, observeDot } from '../versioning/object.js';
import { awaitsHeader, isHidden, stagingActorsOf } from '../versioning/staged-rows.js';
import type { KeyState } from './data-type.js';
import { writtenOf } from './element-rows.js';
import { HEADER_REFRESH_MS, ROW_CLOCK_ENTRIES_MAX, STAGED_MS_MAX } from './limits.js';

/** Encodes an element as a row. `clock` is the clock of its one-row collection. */
export function rowOfElement(element: Element, clock: VersionVector): ObjectBytes {
  const { dot } = element;
  const newest =
    clock.size <= ROW_CLOCK_ENTRIES_MAX
      ? clock
      : [...clock].sort(([, a], [, b]) => b - a).slice(0, ROW_CLOCK_ENTRIES_MAX);
  const seen = joinClocks(new Map(newest), new Map([[dot.actor, dot.counter]]));
  return encodeObject({ clock: seen, siblings: [{ dot, ...writtenOf(element) }] });
}

/**
 * For a key that now holds a one-row collection, returns a clock covering its obsolete element rows: those that the
 * collection has seen, even if it still contains the element, and those of headers that it replaced. `stored` is the
 * clock of the stored rows, `before` the result of `forgottenBefore`, and `horizon` the key's horizon.
 */
export function supersededRows(
  key: VersionVector,
  collection: VersionVector,
  stored: VersionVector,
  before: number,
  horizon: number,
): VersionVector {
  const superseded = new Map(collection);
  for (const [actor, counter] of key) {
    for (const ahead of stagingActorsOf(actor)) {
      const written = stored.get(ahead);
      if (written !== undefined && written <= counter)
        superseded.set(ahead, Math.max(written, collection.get(ahead) ?? 0));
    }
    if (counter <= (collection.get(actor) ?? 0)) continue;
    // Writers refresh the header periodically, which bounds how far an actor's row counters can exceed its header
    // counter.
    const lastRow = Math.min(stored.get(actor) ?? 0, counter + 2 * HEADER_REFRESH_MS * COUNTERS_PER_MS);
    superseded.set(actor, Math.max(counter, lastRow));
  }
  for (const [actor, counter] of stored) {
    // The horizon can pass staged rows long before their header is written. Without it, they are invisible anyway.
    const dot = { actor, counter };
    const isPending = awaitsHeader(superseded, dot) && counter + STAGED_MS_MAX * COUNTERS_PER_MS >= horizon;
    if (counter < before && !key.has(actor) && !isPending) observeDot(superseded, dot);
  }
  // A floor also hides the older rows of a site that is linked later, so it is set only if there are rows to hide.
  return [...stored.values()].some((counter) => counter < before) ? withFloor(superseded, before) : superseded;
}

/**
 * A key's clock that is full may have dropped the writers of replaced headers. Returns the time before which their rows
 * are obsolete: the collection was created later, and no header for them is in flight. Returns 0 unless the clock is
 * full.
 */
export function forgottenBefore(
  { clockEntriesMax, horizon }: Pick<QuorumDependencies, 'clockEntriesMax' | 'horizon'>,
  owner: Address,
  key: VersionVector,
  born: number,
): number {
  return key.size < clockEntriesMax ? 0 : Math.min(born, horizon.of(owner));
}

/** The time before which the actors that a full clock has dropped for their age wrote their last rows. */
export function droppedBefore(key: VersionVector): number {
  return Math.min(...key.values()) + 2 * HEADER_REFRESH_MS * COUNTERS_PER_MS;
}

/** Lowers `superseded` just enough that it hides none of the `kept` elements. */
export function hiddenExcept(superseded: VersionVector, kept: readonly { readonly dot: Dot }[]): VersionVector {
  const hidden = new Map(superseded);
  for (const { dot } of kept) {
    if (hasSeen(hidden, dot)) hidden.set(dot.actor, dot.counter - 1);
    if (isDeleted(hidden, dot)) hidden.set(FLOOR, dot.counter - 1);
  }
  return hidden;
}

/** Whether the stored row would supersede this element, because a sweep deleted the element under an earlier header. */
export function isSwept(stored: ObjectBytes, { dot }: Element, superseded: VersionVector): boolean {
  const { clock, siblings } = decodeObject(stored);
  const removals = siblings.flatMap((sibling) => (sibling.tombstone ? [sibling.dot] : []));
  // Rows can overtake their header. A client's removal under that header must not be undone.
  if (removals.some((removal) => removal.actor !== SWEEPER && !isDeleted(superseded, removal))) return false;
  // If no tombstone has replaced the element, a staged version has, and so its header has committed.
  const isVoid = removals.length > 0 ? isHidden : isDeleted;
  const isCurrent = (sibling: Sibling): boolean =>
    !sibling.tombstone && (newerDotFirst(sibling.dot, dot) === 0 || !isVoid(superseded, sibling.dot));
  return hasSeen(clock, dot) && !siblings.some(isCurrent);
}

/** Returns the elements of a one-row sibling that the many-row collection has neither converted nor deleted. */
export function unseenElements({ hidden, grownFrom }: LargeHeader, { elements }: Collection): Element[] {
  return elements.filter(({ dot }) => !hasSeen(hidden, dot) && !hasSeen(grownFrom, dot));
}

/**
 * Returns the merge of the live one-row collections that are siblings of a many-row header. Such siblings arise if the
 * collection was converted to many rows on only one side of a network partition.
 */
export function oneRowSibling(object: ObjectBytes, { newest, nowMs }: KeyState): Collection | undefined {
  if (newest?.kind !== LARGE || siblingCount(object) === 1) return undefined;
  const { type } = decodeHeader(newest.value);
  let merged: Collection | undefined;
  for (const sibling of siblingsIn(object)) {
    if (sibling.kind !== COLLECTION || !isLive(sibling, nowMs)) continue;
    const collection = decodeCollection(sibling.value);
    if (collection.type === type) merged = merged === undefined ? collection : mergeCollections(merged, collection);
  }
  return merged;
}
