/** What all questions about keys have in common. */
import type { Databases } from '../../../cluster/replicated-config/databases/databases.js';
import { DB_COUNT } from '../../../cluster/ring/address.js';
import { compileExactGlob } from '../../protocol/catalog/glob.js';
import { TOLD_BYTES_MAX } from './limits.js';
import type { NamedKey } from './report-fields.js';

export interface KeyQuestion {
  readonly count: number;
  /** The keys that the user may read. Each node goes by them, so that keys of others take no places. */
  readonly patterns: readonly string[];
}

/** Tells whether the user may see a key. */
export function sightOf({ patterns }: KeyQuestion): (key: string) => boolean {
  if (patterns.includes('*')) return () => true;
  const tests = patterns.map(compileExactGlob);
  return (key) => tests.some((matches) => matches(key));
}

/** The first items, as far as they fit into an answer. */
export function fitting<Item>(items: readonly Item[], bytesOf: (item: Item) => number): Item[] {
  let bytes = 0;
  return items.filter((item) => {
    bytes += bytesOf(item);
    return bytes <= TOLD_BYTES_MAX;
  });
}

export function keyBytes({ key }: Pick<NamedKey, 'key'>): number {
  return key.length;
}

/** The number by which clients select a stored database now. */
export function numberOf(databases: Pick<Databases, 'stored'>, stored: number): number {
  for (let number = 0; number < DB_COUNT; number++) if (databases.stored(number) === stored) return number;
  return stored;
}

/** Each key once. `join` makes one of two that name the same key. */
export function joinedByKey<Key extends NamedKey>(keys: Iterable<Key>, join: (a: Key, b: Key) => Key): Key[] {
  const joined = new Map<string, Key>();
  for (const key of keys) {
    const name = String.fromCharCode(key.db) + key.key;
    const before = joined.get(name);
    joined.set(name, before === undefined ? key : join(before, key));
  }
  return [...joined.values()];
}

/** Sorts those with most first, and equal ones by name, so that a list that is shown again stands still. */
export function mostFirst<Key extends NamedKey>(amountOf: (key: Key) => number): (a: Key, b: Key) => number {
  return (a, b) => amountOf(b) - amountOf(a) || a.db - b.db || (a.key < b.key ? -1 : 1);
}
