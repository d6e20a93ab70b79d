/**
 * Sorts the elements of a new collection by name, outside V8's heap. RocksDB takes sorted rows faster, and a replica finds
 * what it has of a lot by one scan (`replica/lots.ts`).
 */
import { inParts } from '../bytes/in-parts.js';
import type { Element } from '../versioning/collection.js';
import { SORTED_AT_ONCE } from './limits.js';
import { PackedElements } from './packed/packed-elements.js';

/** So many bytes are exact in a number. */
const KEY_BYTES = 6;

/** No name comes twice. `pause` lets others have their turn. */
export async function inOrderOfRows(
  elements: Iterable<Element>,
  pause: () => Promise<void>,
): Promise<Iterable<Element>> {
  let sorted: PackedElements | undefined;
  for (const some of inParts(elements, SORTED_AT_ONCE)) {
    if (sorted === undefined && some.length < SORTED_AT_ONCE) return some;
    sorted ??= new PackedElements(keyBehind(sharedStart(some)));
    for (const element of some) sorted.put(element);
    await pause();
  }
  return sorted?.from(0) ?? [];
}

function sharedStart(elements: readonly Element[]): string {
  let start = elements[0].name;
  for (const { name } of elements) {
    if (name.startsWith(start)) continue;
    let length = 0;
    while (name[length] === start[length]) length++;
    start = start.slice(0, length);
  }
  return start;
}

/** Numbers in the order of names. They tell most of those apart that begin with `start`, so that few names are compared. */
function keyBehind(start: string): (name: string) => number {
  return (name) => {
    if (!name.startsWith(start)) return name < start ? -1 : 256 ** KEY_BYTES;
    let key = 0;
    for (let at = start.length; at < start.length + KEY_BYTES; at++) {
      key = key * 256 + (at < name.length ? name.charCodeAt(at) : 0);
    }
    return key;
  };
}
