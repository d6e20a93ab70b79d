import { keyExpiryOf } from './collection-expiry.js';
import type { FoldedSibling } from './counter-fold.js';
import { COLLECTION } from './kinds.js';

/** When the key expires, as its clients have set it: ms since 1970; 0: never. A collection may be over before that. */
export function keyExpiryMs(value: Pick<FoldedSibling, 'kind' | 'value' | 'expiryMs'>): number {
  return value.kind === COLLECTION ? keyExpiryOf(value) : value.expiryMs;
}
