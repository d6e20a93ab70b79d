import type { Work } from './key-command.js';

const ITEMS_PER_STEP = 2_000;

/** A merge sort that yields periodically, so that large inputs do not block the event loop. */
export function* sorted<T>(items: readonly T[], compare: (a: T, b: T) => number): Work<readonly T[]> {
  let parts: (readonly T[])[] = [];
  for (let at = 0; at < items.length; at += ITEMS_PER_STEP) {
    parts.push(items.slice(at, at + ITEMS_PER_STEP).sort(compare));
    if (at + ITEMS_PER_STEP < items.length) yield;
  }
  while (parts.length > 1) {
    const merged: (readonly T[])[] = [];
    for (let at = 0; at < parts.length; at += 2) merged.push(yield* merge(parts[at], parts[at + 1] ?? [], compare));
    parts = merged;
  }
  return parts[0] ?? [];
}

function* merge<T>(a: readonly T[], b: readonly T[], compare: (a: T, b: T) => number): Work<readonly T[]> {
  const merged: T[] = [];
  let [atA, atB] = [0, 0];
  while (merged.length < a.length + b.length) {
    const isOfA = atB === b.length || (atA < a.length && compare(a[atA], b[atB]) < 0);
    merged.push(isOfA ? a[atA++] : b[atB++]);
    if (merged.length % (4 * ITEMS_PER_STEP) === 0) yield;
  }
  return merged;
}
