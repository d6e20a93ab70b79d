/**
 * Collection expiry. If every element has an expiry, the collection expires with its last element. The sibling then
 * carries that time, so the key is removed like any other expired key, and the key's own expiry is stored after the
 * elements.
 */
import { type Collection, decodeCollection, type Element, encodeCollection } from './collection.js';
import type { Sibling } from './object.js';

/** Returns the sibling value and expiry for a collection whose key expires at `keyExpiryMs` (0 for never). */
export function encodeWithExpiry(collection: Collection, keyExpiryMs: number): Pick<Sibling, 'value' | 'expiryMs'> {
  const { type, clock, elements } = collection;
  const lastMs = lastExpiryMs(elements);
  if (lastMs === 0 || (keyExpiryMs !== 0 && keyExpiryMs <= lastMs)) {
    return { expiryMs: keyExpiryMs, value: encodeCollection({ type, clock, elements }) };
  }
  return { expiryMs: lastMs, value: encodeCollection({ type, clock, elements, keyExpiryMs }) };
}

/** Returns the key's own expiry, given the sibling of a single-row collection. */
export function keyExpiryOf({ value, expiryMs }: Pick<Sibling, 'value' | 'expiryMs'>): number {
  return expiryMs === 0 ? 0 : (decodeCollection(value).keyExpiryMs ?? expiryMs);
}

/** Returns the latest element expiry, or 0 if any element never expires. */
function lastExpiryMs(elements: readonly Element[]): number {
  let lastMs = 0;
  for (const { expiryMs } of elements) {
    if (expiryMs === 0) return 0;
    lastMs = Math.max(lastMs, expiryMs);
  }
  return lastMs;
}
