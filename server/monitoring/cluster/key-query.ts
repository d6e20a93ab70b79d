/** The request type and helpers shared by the reports that list keys. */

import { compileExactGlob } from '../../../cluster/bytes/glob.js';
import type { Databases } from '../../../cluster/replicated-config/databases/databases.js';
import { DB_COUNT } from '../../../cluster/ring/address.js';
import { LIST_BYTES_MAX } from './limits.js';
import type { NamedKey } from './report-fields.js';

export interface KeyQuery {
  readonly count: number;
  /**
   * Patterns of the keys that the user may read. Each node filters by them, so that hidden keys don't use up `count`.
   */
  readonly patterns: readonly string[];
}

/** Returns a predicate for whether the user may see a key. */
export function visibilityFilter({ patterns }: KeyQuery): (key: string) => boolean {
  if (patterns.includes('*')) return () => true;
  const tests = patterns.map(compileExactGlob);
  return (key) => tests.some((matches) => matches(key));
}

/** Returns the longest prefix of `items` that fits into a response. */
export function truncateToFit<Item>(items: readonly Item[], bytesOf: (item: Item) => number): Item[] {
  let bytes = 0;
  return items.filter((item) => {
    bytes += bytesOf(item);
    return bytes <= LIST_BYTES_MAX;
  });
}

export function keyBytes({ key }: Pick<NamedKey, 'key'>): number {
  return key.length;
}

/** Maps a stored database number to the number that clients currently `SELECT` it by. */
export function logicalDbOf(databases: Pick<Databases, 'stored'>, stored: number): number {
  for (let number = 0; number < DB_COUNT; number++) if (databases.stored(number) === stored) return number;
  return stored;
}

/** Deduplicates entries by database and key, combining duplicates with `merge`. */
export function mergeByKey<Key extends NamedKey>(keys: Iterable<Key>, merge: (a: Key, b: Key) => Key): Key[] {
  const merged = new Map<string, Key>();
  for (const key of keys) {
    const name = String.fromCharCode(key.db) + key.key;
    const before = merged.get(name);
    merged.set(name, before === undefined ? key : merge(before, key));
  }
  return [...merged.values()];
}

/** Comparator for descending order. Ties are broken by name, so that the list is stable across refreshes. */
export function descendingBy<Key extends NamedKey>(amountOf: (key: Key) => number): (a: Key, b: Key) => number {
  return (a, b) => amountOf(b) - amountOf(a) || a.db - b.db || (a.key < b.key ? -1 : 1);
}
