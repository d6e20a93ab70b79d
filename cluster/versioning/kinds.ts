/** The kinds of values other than strings. Versioning, expiry and replica merges are the same for all kinds. */
import { collectionError } from './collection.js';
import { counterError } from './format-10/counter.js';
import { summedError } from './format-10/sums.js';
import { headerError } from './large-collection.js';

/** A counter of format 10. */
export const COUNTER = 2;
/** A collection stored in one row. Also used for a row that packs several elements of a large list. */
export const COLLECTION = 3;
/** A collection whose elements have rows of their own. */
export const LARGE = 4;
/** A numeric element of format 10, stored in its own row together with its increment totals. */
export const SUMMED = 5;

/**
 * Validators by the code in a sibling's flags (`codec.ts`). Codes must not change, and 0 and 1 are reserved. Every
 * value starts with a u8 length and the text that a plain read returns.
 */
export const VALIDATORS: ReadonlyMap<number, (value: Buffer) => string | undefined> = new Map([
  [COUNTER, counterError],
  [COLLECTION, collectionError],
  [LARGE, headerError],
  [SUMMED, summedError],
]);
