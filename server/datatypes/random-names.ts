/** Random sampling of element names. */

import type { Work } from '../../cluster/collections/key-command.js';
import type { Random } from '../../cluster/ports/random.js';
import type { ElementMap } from './element-map.js';
import { eachOf, ITEMS_PER_STEP } from './work.js';

interface Sampleable {
  readonly byName: ElementMap;
  names(): Iterable<string>;
}

/**
 * Returns `count` distinct random names, or all names in order if `count` is at least the size. A negative `count`
 * returns `-count` names that may repeat.
 */
export function* randomNames(from: Sampleable, count: number, random: Random): Work<readonly string[]> {
  const { size } = from.byName;
  const names: string[] = [];
  if (size === 0 || count >= size) {
    yield* eachOf(from.names(), (name) => names.push(name));
    return names;
  }
  const nameAt = from.byName.nameByRank();
  // A partial Fisher-Yates shuffle of the ranks that stores only the swapped entries.
  const moved = new Map<number, number>();
  for (let index = 0; index < Math.abs(count); index++) {
    const other = count < 0 ? random.below(size) : index + random.below(size - index);
    names.push(nameAt(moved.get(other) ?? other));
    if (count > 0) moved.set(other, moved.get(index) ?? index);
    if (names.length % ITEMS_PER_STEP === 0) yield;
  }
  return names;
}
