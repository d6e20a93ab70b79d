/**
 * Sorts the elements of a new collection by name, off-heap. RocksDB ingests sorted rows faster, and a replica can find
 * the existing rows of a bulk write in one scan (`cluster/storage/replica/bulk-writes.ts`).
 */
import { chunksOf } from '../bytes/chunks.js';
import type { Element } from '../versioning/collection.js';
import { SORTED_PER_STEP } from './limits.js';
import { PackedElements } from './packed/packed-elements.js';

/** The number of bytes that a double represents exactly. */
const KEY_BYTES = 6;

/** Names must be unique. `pause` yields to other requests. */
export async function sortByRowName(
  elements: Iterable<Element>,
  pause: () => Promise<void>,
): Promise<Iterable<Element>> {
  let sorted: PackedElements | undefined;
  for (const chunk of chunksOf(elements, SORTED_PER_STEP)) {
    if (sorted === undefined && chunk.length < SORTED_PER_STEP) return chunk;
    sorted ??= new PackedElements(sortKeyAfter(commonPrefix(chunk)));
    for (const element of chunk) sorted.put(element);
    await pause();
  }
  return sorted?.from(0) ?? [];
}

function commonPrefix(elements: readonly Element[]): string {
  let prefix = elements[0].name;
  for (const { name } of elements) {
    if (name.startsWith(prefix)) continue;
    let length = 0;
    while (name[length] === prefix[length]) length++;
    prefix = prefix.slice(0, length);
  }
  return prefix;
}

/**
 * Returns a function that maps names to order-preserving numbers, using the bytes after `prefix`. This avoids most
 * string comparisons.
 */
function sortKeyAfter(prefix: string): (name: string) => number {
  return (name) => {
    if (!name.startsWith(prefix)) return name < prefix ? -1 : 256 ** KEY_BYTES;
    let key = 0;
    for (let at = prefix.length; at < prefix.length + KEY_BYTES; at++) {
      key = key * 256 + (at < name.length ? name.charCodeAt(at) : 0);
    }
    return key;
  };
}
