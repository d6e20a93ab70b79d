/**
 * When a collection is over. Where all its elements expire, that is when the last one does. Its sibling then has that expiry, and so the key
 * goes as every other whose time is over; when the key itself expires stands behind the elements.
 */
import { type Collection, decodeCollection, type Element, encodeCollection } from './collection.js';
import type { Sibling } from './object.js';

/** Value and expiry of the sibling for a collection whose key expires at `keyExpiryMs`; 0: never. */
export function timedCollection(collection: Collection, keyExpiryMs: number): Pick<Sibling, 'value' | 'expiryMs'> {
  const { type, clock, elements } = collection;
  const lastMs = lastExpiryMs(elements);
  if (lastMs === 0 || (keyExpiryMs !== 0 && keyExpiryMs <= lastMs)) {
    return { expiryMs: keyExpiryMs, value: encodeCollection({ type, clock, elements }) };
  }
  return { expiryMs: lastMs, value: encodeCollection({ type, clock, elements, keyExpiryMs }) };
}

/** When the key itself expires, for the sibling of a one-row collection. */
export function keyExpiryOf({ value, expiryMs }: Pick<Sibling, 'value' | 'expiryMs'>): number {
  return expiryMs === 0 ? 0 : (decodeCollection(value).keyExpiryMs ?? expiryMs);
}

/** 0: some element stays. */
function lastExpiryMs(elements: readonly Element[]): number {
  let lastMs = 0;
  for (const { expiryMs } of elements) {
    if (expiryMs === 0) return 0;
    lastMs = Math.max(lastMs, expiryMs);
  }
  return lastMs;
}
