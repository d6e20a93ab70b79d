/** Names that are drawn by chance. */

import type { Work } from '../../cluster/collections/key-command.js';
import type { ByName } from './by-name.js';
import { eachOf, ITEMS_A_STEP } from './work.js';

interface Drawable {
  readonly byName: ByName;
  names(): Iterable<string>;
}

/** So many different names, in their own order if these are all. Negative: so many that may repeat. */
export function* drawn(from: Drawable, count: number): Work<readonly string[]> {
  const { size } = from.byName;
  const names: string[] = [];
  if (size === 0 || count >= size) {
    yield* eachOf(from.names(), (name) => names.push(name));
    return names;
  }
  const nameAt = from.byName.nameByRank();
  // The beginning of a shuffle (Fisher and Yates) of the ranks, of which only the moved ones are kept.
  const moved = new Map<number, number>();
  for (let place = 0; place < Math.abs(count); place++) {
    const other = count < 0 ? lot(size) : place + lot(size - place);
    names.push(nameAt(moved.get(other) ?? other));
    if (count > 0) moved.set(other, moved.get(place) ?? place);
    if (names.length % ITEMS_A_STEP === 0) yield;
  }
  return names;
}

function lot(end: number): number {
  return Math.floor(Math.random() * end);
}
