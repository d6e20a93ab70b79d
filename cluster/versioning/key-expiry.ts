import { keyExpiryOf } from './collection-expiry.js';
import { COLLECTION } from './kinds.js';
import type { Sibling } from './object.js';

/**
 * Returns the expiry that clients set on the key, as Unix time in ms, or 0 for none. A collection disappears earlier if
 * all its elements expire.
 */
export function keyExpiryMs(value: Pick<Sibling, 'kind' | 'value' | 'expiryMs'>): number {
  return value.kind === COLLECTION ? keyExpiryOf(value) : value.expiryMs;
}
