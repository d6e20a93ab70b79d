/**
 * Encodes and decodes the element rows of a large collection. See `cluster/versioning/large-collection.ts` for the
 * layout.
 */

import { rowOf } from '../types/table.js';
import {
  decodeObject,
  type ObjectBytes,
  siblingExpiryMs,
  siblingHasHistory,
  siblingKind,
  siblingsIn,
  siblingValueBytes,
  type Written,
} from '../versioning/codec.js';
import { type CollectionType, collectionTypeOf, type Element } from '../versioning/collection.js';
import { dotAt, newestLiveSibling, siblingCount, siblingsOffset, storedValue } from '../versioning/encoded.js';
import { foldSiblings } from '../versioning/folded.js';
import { mergeElements } from '../versioning/format-10/collection-fold.js';
import { decodeSummed, encodeSummed } from '../versioning/format-10/sums.js';
import { COLLECTION, LARGE, SUMMED } from '../versioning/kinds.js';
import { decodeHeader, type LargeHeader } from '../versioning/large-collection.js';
import type { ElementSet } from '../versioning/merging/element-sets.js';
import { ElementVersions, elementSetOf, NO_HISTORIES } from '../versioning/merging/element-sets.js';
import { historyOf, isRowHistory } from '../versioning/merging/history.js';
import { NO_MARKS } from '../versioning/merging/idle-actors.js';
import { DELETED, elementOfRow } from '../versioning/merging/row-entries.js';
import { isLive, joinClocks, type Sibling, type VersionVector } from '../versioning/object.js';
import { EVERY_ACTOR, isHidden, withoutCutoff } from '../versioning/staged-rows.js';
import type { RowRead } from './element-runs.js';

const EMPTY = Buffer.alloc(0);
const NO_ELEMENTS: RowRead = { elements: [] };
const ANY_ELEMENT = (): boolean => true;

/** Returns the visible elements of a row. See `DataType.canDecode`. */
export function elementsIn(
  name: string,
  row: ObjectBytes,
  header: LargeHeader,
  nowMs: number,
  canDecode: (element: Element) => boolean = ANY_ELEMENT,
): RowRead {
  const { type, hidden } = header;
  const at = siblingsOffset(row);
  // Fast path: nearly all rows have a single plain sibling.
  if (siblingCount(row) === 1 && siblingKind(row, at) === undefined && !siblingHasHistory(row, at)) {
    const dot = dotAt(row, at);
    if (newestLiveSibling(row, nowMs) < 0 || isHidden(hidden, dot)) return NO_ELEMENTS;
    const value = siblingValueBytes(row, at) === 0 ? EMPTY : storedValue(row, at);
    const element = { name, dot, expiryMs: siblingExpiryMs(row, at), value };
    return isOfType(element, type, canDecode) ? { elements: [element] } : NO_ELEMENTS;
  }
  const siblings = siblingsIn(row).filter(({ kind, value }) => kind !== COLLECTION || collectionTypeOf(value) === type);
  // A replaced collection may have left a hidden run (a multi-element row) under the same name as a single element.
  if (siblings.some(({ kind, dot }) => kind === COLLECTION && !isHidden(hidden, dot)))
    return runIn(siblings, header, nowMs);
  const { hasElementTtls, join } = rowOf(type);
  // A copied field has a TTL but no history. Rule 3 decides whether that TTL ends a concurrent value.
  const hasEntries = ({ dot, history, kind, expiryMs }: Sibling): boolean =>
    history === undefined
      ? hasElementTtls && kind === undefined && expiryMs !== 0 && !isHidden(hidden, dot)
      : isRowHistory(history);
  if (siblings.some(hasEntries) || (join !== undefined && siblings.length > 1)) {
    const element = elementOfRow(type, name, siblings, hidden, nowMs);
    return element !== undefined && isOfType(element, type, canDecode) ? { elements: [element] } : NO_ELEMENTS;
  }
  const visible = siblings
    .filter((sibling) => isLive(sibling, nowMs) && !isHidden(hidden, sibling.dot))
    .map(({ kind, value, dot, expiryMs }): Element => {
      if (kind === SUMMED) return { name, dot, expiryMs, ...decodeSummed(value) };
      // Even an empty slice would keep the row's buffer alive.
      return { name, dot, expiryMs, value: value.length === 0 ? EMPTY : value };
    })
    .filter((element) => isOfType(element, type, canDecode));
  return { elements: visible.length <= 1 ? visible : [visible.reduce((a, b) => mergeElements(type, a, b))] };
}

function isOfType(element: Element, type: CollectionType, canDecode: (element: Element) => boolean): boolean {
  return (element.expiryMs === 0 || rowOf(type).hasElementTtls) && canDecode(element);
}

/** Merges the versions of a run. */
export function runIn(siblings: readonly Sibling[], { type, hidden }: LargeHeader, nowMs: number): ElementSet {
  const sets = siblings
    .filter(({ dot, kind, tombstone, value }) =>
      tombstone ? value.length > 0 : kind === COLLECTION && !isHidden(hidden, dot),
    )
    .map((sibling) => elementSetOf(sibling, historyOf(sibling)?.elements));
  const clock = sets.map((set) => set.clock).reduce(joinClocks, NO_MARKS);
  const isPlain = sets.length === 1 && sets[0].histories.size === 0;
  const deleted = { clock: withoutCutoff(hidden), elements: [], histories: NO_HISTORIES };
  const cutoff = (hidden.get(EVERY_ACTOR) ?? -1) + 1;
  const { elements, histories } = isPlain
    ? sets[0]
    : new ElementVersions(type, [...sets, deleted]).merge(cutoff, nowMs);
  return { clock, histories, elements: elements.filter(({ dot }) => !isHidden(hidden, dot)) };
}

/**
 * Returns the clock up to which the key's header hides element rows, or undefined if the key holds no large collection.
 */
export function hiddenBy(object: ObjectBytes | null, nowMs: number): VersionVector | undefined {
  const value = valueOwningRows(object, nowMs, true);
  return value?.kind === LARGE ? decodeHeader(value.value).hidden : undefined;
}

/**
 * Returns the value that decides which element rows are obsolete. With `keepsSiblings`, a live header does so even
 * behind a newer value, because readers see the collection once that value is deleted or has expired.
 */
export function valueOwningRows(
  object: ObjectBytes | null,
  nowMs: number,
  keepsSiblings: boolean,
): Sibling | undefined {
  const values = object === null ? [] : foldSiblings(decodeObject(object).siblings, nowMs);
  return values.find((value) => keepsSiblings && value.kind === LARGE && isLive(value, nowMs)) ?? values[0];
}

export function writtenSingle(element: Element | undefined): Written {
  return element === undefined ? DELETED : writtenOf(element);
}

export function writtenOf({ value, expiryMs, sums }: Element): Written & { readonly value: Buffer } {
  // The encoding with per-actor sums has a one-byte length. A longer number is stored as a plain value, as if it had
  // been set.
  if (sums === undefined || value.length > 255) return { tombstone: false, expiryMs, value };
  return { tombstone: false, kind: SUMMED, expiryMs, value: encodeSummed(value, sums) };
}
