/**
 * The kinds of values other than plain strings. To add one, register it here and implement its functions in a separate
 * file. Versioning, expiry and replica merges are the same for all kinds.
 */
import { collectionError } from './collection.js';
import { foldCollections } from './collection-fold.js';
import { counterError, epochCounterIn } from './counter.js';
import { type FoldedSibling, foldCounters } from './counter-fold.js';
import { foldHeaders, headerError } from './large-collection.js';
import type { Sibling } from './object.js';
import { summedError } from './sums.js';

interface ValueKind {
  /** Returns an error message unless the bytes are a canonical value of this kind. */
  readonly validate: (value: Buffer) => string | undefined;
  /**
   * Returns the counter of the write that the value at `at` is based on. Flushing that write also removes the value.
   */
  readonly baseCounter: (bytes: Buffer, at: number) => number;
  /** Merges the siblings of this kind with the object's other values for a reader, newest first. */
  readonly fold: (
    siblings: readonly Sibling[],
    others: readonly FoldedSibling[],
    nowMs: number,
  ) => readonly FoldedSibling[];
}

export const COUNTER = 2;
/** A collection stored in one row. Also used for a row that packs several elements of a large list. */
export const COLLECTION = 3;
/** A collection whose elements have rows of their own. */
export const LARGE = 4;
/** A numeric element stored in its own row, together with its increment totals. */
export const SUMMED = 5;

/**
 * Kinds by the code in a sibling's flags (`codec.ts`). Codes must not change, and 0 and 1 are reserved. Every value
 * starts with a u8 length and the text that a plain read returns.
 */
export const VALUE_KINDS: ReadonlyMap<number, ValueKind> = new Map([
  [COUNTER, { validate: counterError, baseCounter: epochCounterIn, fold: foldCounters }],
  [COLLECTION, { validate: collectionError, baseCounter: () => Number.POSITIVE_INFINITY, fold: foldCollections }],
  [
    LARGE,
    {
      validate: headerError,
      baseCounter: () => Number.POSITIVE_INFINITY,
      fold: (siblings, others, nowMs) => foldHeaders(siblings, others, nowMs, COLLECTION),
    },
  ],
  [
    SUMMED,
    {
      validate: summedError,
      baseCounter: () => Number.POSITIVE_INFINITY,
      fold: (siblings, others) => [...siblings, ...others],
    },
  ],
]);
