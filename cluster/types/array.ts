/** The one element of an array that is not an item. */
import type { NamedElement } from './type-row.js';

/**
 * Name of the element that stores an array's next insert position. Other elements are named by index and sort before
 * it.
 */
export const ARRAY_CURSOR = '\xff'.repeat(8);

export function isArrayItem(name: string): boolean {
  return name !== ARRAY_CURSOR;
}

export function hasOnlyCursor(elements: readonly NamedElement[]): boolean {
  return elements.every(({ name }) => name === ARRAY_CURSOR);
}
