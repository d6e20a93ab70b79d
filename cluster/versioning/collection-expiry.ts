/**
 * Collection expiry. If every element has an expiry, the collection expires with its last element. The sibling then
 * carries that time, so the key is removed like any other expired key, and the key's own expiry is stored after the
 * elements.
 */
import { type Collection, decodeCollection, encodeCollection, mayHaveKeyExpiry } from './collection.js';
import { ElementList, type Elements } from './element-list.js';
import type { Sibling } from './object.js';

/** Returns the sibling value and expiry for a collection whose key expires at `keyExpiryMs` (0 for never). */
export function encodeWithExpiry(
  collection: Pick<Collection, 'type' | 'clock'> & { readonly elements: Elements },
  keyExpiryMs: number,
): Pick<Sibling, 'value' | 'expiryMs'> {
  const { type, clock } = collection;
  const list = ElementList.of(collection.elements);
  const lastMs = list.lastExpiryMs;
  if (lastMs === 0 || (keyExpiryMs !== 0 && keyExpiryMs <= lastMs)) {
    return {
      expiryMs: keyExpiryMs,
      value: list.reencode(clock) ?? encodeCollection({ type, clock, elements: list.all() }),
    };
  }
  return { expiryMs: lastMs, value: encodeCollection({ type, clock, elements: list.all(), keyExpiryMs }) };
}

/** Returns the key's own expiry, given the sibling of a single-row collection. */
export function keyExpiryOf({ value, expiryMs }: Pick<Sibling, 'value' | 'expiryMs'>): number {
  return expiryMs === 0 || !mayHaveKeyExpiry(value) ? expiryMs : (decodeCollection(value).keyExpiryMs ?? expiryMs);
}
