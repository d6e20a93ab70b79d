/** How Bloom filters merge. The elements are described in `server/types/bloom/names.ts`. */
import type { NamedElement } from './type-row.js';

export const BLOOM_TYPE = 'MBbloom--';
/** The first character of an element's name. */
export const COUNT_TAG = '\x00';
export const PAGE_TAG = '\x01';

/** Concurrent versions of a page are ORed, so that no addition is lost. */
export function joinPages(newest: Buffer, older: readonly Buffer[], name: string): Buffer {
  if (name[0] !== PAGE_TAG) return newest;
  const joined = Buffer.alloc(older.reduce((max, { length }) => Math.max(max, length), newest.length));
  for (const page of [newest, ...older]) for (let at = 0; at < page.length; at++) joined[at] |= page[at];
  return joined;
}

/** Only a count makes a layer exist. */
export function hasNoLayer(elements: readonly NamedElement[]): boolean {
  return !elements.some(({ name }) => name[0] === COUNT_TAG);
}
