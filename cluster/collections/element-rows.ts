/** The rows of a large collection's elements: `cluster/versioning/large-collection.ts`. */

import {
  decodeObject,
  type ObjectBytes,
  siblingExpiryMs,
  siblingKind,
  siblingValueBytes,
} from '../versioning/codec.js';
import { decodeCollection, type Element, mergeElements } from '../versioning/collection.js';
import {
  dotAt,
  newestLiveSibling,
  siblingCount,
  siblingsOffset,
  storedValue,
  type Written,
} from '../versioning/encoded.js';
import { foldSiblings } from '../versioning/folded.js';
import { COLLECTION, LARGE, SUMMED } from '../versioning/kinds.js';
import { decodeHead, type LargeHead } from '../versioning/large-collection.js';
import { isLive, type Sibling, type VersionVector } from '../versioning/object.js';
import { isHidden } from '../versioning/rows-ahead.js';
import { decodeSummed, encodeSummed } from '../versioning/sums.js';
import type { RowRead } from './element-runs.js';

const NOTHING = Buffer.alloc(0);
const NO_ELEMENTS: RowRead = { elements: [] };

/** The elements of a row that readers see. */
export function elementsIn(name: string, row: ObjectBytes, head: LargeHead, nowMs: number): RowRead {
  const { type, hidden } = head;
  const at = siblingsOffset(row);
  // Of a million rows nearly all are so.
  if (siblingCount(row) === 1 && siblingKind(row, at) === undefined) {
    const dot = dotAt(row, at);
    if (newestLiveSibling(row, nowMs) < 0 || isHidden(hidden, dot)) return NO_ELEMENTS;
    const value = siblingValueBytes(row, at) === 0 ? NOTHING : storedValue(row, at);
    return { elements: [{ name, dot, expiryMs: siblingExpiryMs(row, at), value }] };
  }
  const { siblings } = decodeObject(row);
  // A replaced collection may have left a run under the name of a single element.
  if (siblings.some(({ kind, dot }) => kind === COLLECTION && !isHidden(hidden, dot)))
    return runIn(siblings, head, nowMs);
  const shown = siblings
    .filter((sibling) => isLive(sibling, nowMs) && !isHidden(hidden, sibling.dot))
    .map(({ kind, value, dot, expiryMs }): Element => {
      if (kind === SUMMED) return { name, dot, expiryMs, ...decodeSummed(value) };
      // A slice of nothing would keep the whole row in memory.
      return { name, dot, expiryMs, value: value.length === 0 ? NOTHING : value };
    });
  return { elements: shown.length <= 1 ? shown : [shown.reduce((a, b) => mergeElements(type, a, b))] };
}

function runIn(siblings: readonly Sibling[], { hidden }: LargeHead, nowMs: number): RowRead {
  const seen = siblings.filter(({ dot, tombstone }) => tombstone || !isHidden(hidden, dot));
  const run = foldSiblings(seen, nowMs).find(({ kind }) => kind === COLLECTION);
  if (run === undefined) return { elements: [] };
  const { clock, elements } = decodeCollection(run.value);
  return { clock, elements: elements.filter(({ dot }) => !isHidden(hidden, dot)) };
}

/** What the key's own row hides of the elements' rows. Undefined: the key has no large collection. */
export function hiddenBy(object: ObjectBytes | null, nowMs: number): VersionVector | undefined {
  const [newest] = object === null ? [] : foldSiblings(decodeObject(object).siblings, nowMs);
  return newest?.kind === LARGE ? decodeHead(newest.value).hidden : undefined;
}

export function writtenAlone(element: Element | undefined): Written {
  return element === undefined ? DELETED : writtenOf(element);
}

export const DELETED: Written = { tombstone: true, expiryMs: 0, value: Buffer.alloc(0) };

export function writtenOf({ value, expiryMs, sums }: Element): Written & { readonly value: Buffer } {
  // The length of a number with sums has to fit a byte. A longer one counts as set.
  if (sums === undefined || value.length > 255) return { tombstone: false, expiryMs, value };
  return { tombstone: false, kind: SUMMED, expiryMs, value: encodeSummed(value, sums) };
}
