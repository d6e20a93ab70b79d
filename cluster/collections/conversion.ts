/**
 * A one-row collection, defined as the rows that it would have. Growth stores these rows, and a one-row sibling of a header is joined with
 * the stored rows in the same form. No element gets a new dot, so conversion never overrides a concurrent write. Pure.
 */

import type { ObjectBytes } from '../versioning/codec.js';
import { decodeObject, encodeObject, siblingsIn } from '../versioning/codec.js';
import type { Collection, Element } from '../versioning/collection.js';
import { decodeCollection, mergeCollections } from '../versioning/collection.js';
import { siblingCount } from '../versioning/encoded.js';
import { COUNTERS_PER_MS } from '../versioning/hybrid-clock.js';
import { COLLECTION, LARGE } from '../versioning/kinds.js';
import type { LargeHead } from '../versioning/large-collection.js';
import { decodeHead } from '../versioning/large-collection.js';
import type { Sibling, VersionVector } from '../versioning/object.js';
import { hasSeen, isLive, joinClocks, newerDotFirst } from '../versioning/object.js';
import { aheadActorsOf } from '../versioning/rows-ahead.js';
import type { KeyHeld } from './data-type.js';
import { writtenOf } from './element-rows.js';
import { HEAD_AGAIN_MS, ROW_CLOCK_ENTRIES_MAX } from './limits.js';

/** The row of an element of a one-row collection with this clock. */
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
 * Which element rows a key has left behind if it now holds a one-row collection: those that the collection has seen, and those of headers
 * that it has replaced. `stored` is the clock of the rows. Rows that the collection still contains are among them.
 */
export function supersededRows(key: VersionVector, collection: VersionVector, stored: VersionVector): VersionVector {
  const superseded = new Map(collection);
  for (const [actor, counter] of key) {
    for (const ahead of aheadActorsOf(actor)) {
      const written = stored.get(ahead);
      if (written !== undefined && written <= counter)
        superseded.set(ahead, Math.max(written, collection.get(ahead) ?? 0));
    }
    if (counter <= (collection.get(actor) ?? 0)) continue;
    // An actor rewrites the header before its rows get further ahead of it than this.
    const lastRow = Math.min(stored.get(actor) ?? 0, counter + 2 * HEAD_AGAIN_MS * COUNTERS_PER_MS);
    superseded.set(actor, Math.max(counter, lastRow));
  }
  return superseded;
}

/** As much of `superseded` as a header can hide without hiding one of the `kept` elements. */
export function hiddenBeside(superseded: VersionVector, kept: readonly Element[]): VersionVector {
  const hidden = new Map(superseded);
  for (const { dot } of kept) if (hasSeen(hidden, dot)) hidden.set(dot.actor, dot.counter - 1);
  return hidden;
}

/** Whether a stored row would swallow the element's row, because a sweep has deleted the element under a replaced header. */
export function isSwept(stored: ObjectBytes, { dot }: Element, superseded: VersionVector): boolean {
  const { clock, siblings } = decodeObject(stored);
  const isCurrent = (sibling: Sibling): boolean =>
    !sibling.tombstone && (newerDotFirst(sibling.dot, dot) === 0 || !hasSeen(superseded, sibling.dot));
  return hasSeen(clock, dot) && !siblings.some(isCurrent);
}

/** The elements of a one-row sibling that a many-row collection has neither got at its growth nor deleted. */
export function unseenElements({ hidden, grownFrom }: LargeHead, { elements }: Collection): Element[] {
  return elements.filter(({ dot }) => !hasSeen(hidden, dot) && !hasSeen(grownFrom, dot));
}

/** The live one-row siblings of a header, merged. They exist if the collection grew on only one side of a network partition. */
export function oneRowSibling(object: ObjectBytes, { newest, nowMs }: KeyHeld): Collection | undefined {
  if (newest?.kind !== LARGE || siblingCount(object) === 1) return undefined;
  const { type } = decodeHead(newest.value);
  let merged: Collection | undefined;
  for (const sibling of siblingsIn(object)) {
    if (sibling.kind !== COLLECTION || !isLive(sibling, nowMs)) continue;
    const collection = decodeCollection(sibling.value);
    if (collection.type === type) merged = merged === undefined ? collection : mergeCollections(merged, collection);
  }
  return merged;
}
