/**
 * The kinds of values, besides what a client has written as it is. A new kind is a row here, and a file with what the row
 * names. Versions, expiry and merges of replicas are the same for all kinds.
 */
import { collectionFault } from './collection.js';
import { foldCollections } from './collection-fold.js';
import { counterFault, epochCounterIn } from './counter.js';
import { type FoldedSibling, foldCounters } from './counter-fold.js';
import { foldHeads, headFault } from './large-collection.js';
import type { Sibling } from './object.js';
import { summedFault } from './sums.js';

interface ValueKind {
  /** Why the bytes are no such value, in its one form. Undefined: they are. */
  readonly fault: (value: Buffer) => string | undefined;
  /** The counter of the write that the value at `at` adds to. A flush that takes that write takes the value too. */
  readonly addsTo: (bytes: Buffer, at: number) => number;
  /** What the siblings of this kind come to for a reader, with the `others` of their object. The newest is first. */
  readonly fold: (
    siblings: readonly Sibling[],
    others: readonly FoldedSibling[],
    nowMs: number,
  ) => readonly FoldedSibling[];
}

export const COUNTER = 2;
/** Also the value of a row that several elements of a large list share. */
export const COLLECTION = 3;
/** A collection whose elements have rows of their own. */
export const LARGE = 4;
/** The number of an element in a row of its own, with what was added to it. */
export const SUMMED = 5;

/**
 * By code, which stands in the flags of a sibling (`codec.ts`). Append-only; 0 and 1 are taken. A
 * value begins with what a plain read shows: a length u8, and the text.
 */
export const VALUE_KINDS: ReadonlyMap<number, ValueKind> = new Map([
  [COUNTER, { fault: counterFault, addsTo: epochCounterIn, fold: foldCounters }],
  [COLLECTION, { fault: collectionFault, addsTo: () => Number.POSITIVE_INFINITY, fold: foldCollections }],
  [
    LARGE,
    {
      fault: headFault,
      addsTo: () => Number.POSITIVE_INFINITY,
      fold: (siblings, others, nowMs) => foldHeads(siblings, others, nowMs, COLLECTION),
    },
  ],
  [
    SUMMED,
    {
      fault: summedFault,
      addsTo: () => Number.POSITIVE_INFINITY,
      fold: (siblings, others) => [...siblings, ...others],
    },
  ],
]);
