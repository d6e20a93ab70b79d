/** What storage and merging know about a collection type. The rows are in `table.ts`. */
import type { Arithmetic } from './arithmetic.js';

export interface NamedElement {
  readonly name: string;
}

/** How the concurrent writes to one element or string become one value. */
export interface ValueRules {
  /** Adds increments to the value. */
  readonly arithmetic: Arithmetic;
  /**
   * Combines the concurrent assignments of an element, of which there are at least two. Without it, the newest wins.
   * The result must not depend on how they are grouped, and increments are added to it. The values must not be
   * modified, and may be left over from a concurrent collection of another type.
   */
  readonly join?: ((newest: Buffer, older: readonly Buffer[], name: string) => Buffer) | undefined;
}

export interface TypeRow<Name extends string = string> extends ValueRules {
  /** The reply to `TYPE`. */
  readonly name: Name;
  /** Stored, and sent to peers. It is the row's index in the table. */
  readonly code: number;
  /**
   * The feature of the peer protocol that adds the type, unless every supported release has it. No such key is created
   * before all nodes of all linked sites have the feature.
   */
  readonly feature?: 'extendedTypes' | undefined;
  /** Whether a large collection stays in the key's row, has a row per element, or lets neighbours share a row. */
  readonly layout: 'one row' | 'rows' | 'runs';
  /**
   * Whether a write can leave some entries of an element's row in place, as increments and TTLs do. Otherwise the row's
   * siblings are its entries.
   */
  readonly carriesEntries: boolean;
  /** Whether elements vanish only together with their key. */
  readonly hasLastingElements: boolean;
  /** Needs `carriesEntries`. */
  readonly hasElementTtls: boolean;
  /** Whether a small collection stores its elements in the order of their names. */
  readonly isSortedByName: boolean;
  /** Whether most commands need all elements, so that a loaded collection never holds more than it needs. */
  readonly needsAllElements: boolean;
  /** When the next leader keeps a copy of a loaded collection: always, once a command has used all of it, or never. */
  readonly preloading: 'always' | 'if fully used' | 'never';
  /** Whether an element counts towards the length that clients see. Without it, all do. */
  readonly isCounted?: ((name: string) => boolean) | undefined;
  /** Whether the elements that concurrent deletions have left of a small collection amount to no key. */
  readonly isEmpty?: ((elements: readonly NamedElement[]) => boolean) | undefined;
  /** The element whose write dates the whole value, for flushes and among concurrent values of other types. */
  readonly rootOf?: (<T extends NamedElement>(elements: Iterable<T>) => T | undefined) | undefined;
}
