/**
 * The interface between the cluster and the server's data types. The cluster stores elements, but does not implement
 * any commands.
 */

import type { Written } from '../versioning/codec.js';
import type { CollectionType, Element } from '../versioning/collection.js';
import type { Sibling, VersionVector } from '../versioning/object.js';
import type { PackedElements } from './packed/packed-elements.js';
import type { ElementChanges, RollbackLog } from './rollback-log.js';
import type { LoadedBlocks } from './scores/loaded-blocks.js';
import type { BlockQuery } from './scores/score-keys.js';

/** The stored state of a key, from which its `LiveValue` is decoded. */
export interface KeyState {
  /** The newest value, if it is live. */
  readonly newest: Sibling | undefined;
  /** Live siblings of `newest`. */
  readonly siblings: readonly Sibling[];
  /** All merged values, including deleted and expired ones, and the siblings as they are stored. */
  readonly values: readonly Sibling[];
  readonly stored: readonly Sibling[];
  /** The clock of earlier deleted collections under this key. A new collection starts from it. */
  readonly seen: VersionVector;
  /** Writes with a counter up to this value were deleted by FLUSHDB or FLUSHALL. */
  readonly flushedUpTo: number;
  readonly nowMs: number;
}

/** Sorts after every element name. */
export const AFTER_ALL = '\u0100';

/** In a paged collection, the elements with lower names are the *head*, which every command needs. */
export const FIRST_PAGE_NAME = '\x01';

/** Loads the pages of a paged collection while a command runs. */
export interface PageSource {
  /** Loads the element if its row is in memory. Otherwise the command's run is a guess, and is repeated. */
  require(name: string): void;
  isGuessed(name: string): boolean;
}

/** The names in [from, to), of which a list or stream may lack elements. */
export interface GapRange {
  readonly from: string;
  readonly to: string;
  /** How many unloaded elements the earlier ranges have, if that is known. */
  readonly before: number | undefined;
}

/** The `count` unloaded elements of a collection. `ranges` is sorted, and empty unless it is a list or stream. */
export interface Gap {
  readonly count: number;
  readonly ranges: readonly GapRange[];
  /** Set if a sorted set is read through its score index. */
  readonly blocks?: LoadedBlocks | undefined;
  /** Set if the collection is loaded by name. */
  readonly pages?: PageSource | undefined;
}

/** Reads the entries of a stream backwards, and keeps only its conclusion. */
export interface Search {
  visit(element: Element): void;
  /** `upTo` is above every element that has not been visited. */
  isDone(upTo: string): boolean;
  end(): void;
}

/** What a command needs of the unloaded part of a list or stream. */
export type GapNeed =
  /** The elements from `name` on, or those before it. About `skip` of the nearest may stay unloaded. */
  | { readonly kind: 'gap'; readonly name: string; readonly isReverse: boolean; readonly skip: number }
  /** The elements of these names, if they exist. */
  | { readonly kind: 'entries'; readonly names: readonly string[] }
  /**
   * A search of the elements before `name`. `begin` is called after the rollback, and returns undefined if none is
   * needed.
   */
  | { readonly kind: 'search'; readonly name: string; begin(): Search | undefined };

/** What a command needs of a sorted set: its order, these members and these blocks of the score index. */
export interface OrderNeed {
  readonly kind: 'order';
  readonly names: readonly string[];
  readonly blocks?: BlockQuery;
}

/**
 * Thrown when a command accesses unloaded elements of a collection. The command is rolled back, and rerun after
 * they are loaded.
 */
export class NotLoaded extends Error {
  constructor(readonly need: GapNeed | OrderNeed | { readonly kind: 'all' }) {
    super('elements of a collection are not loaded');
  }
}

export interface DataType<T = unknown> {
  /** Set only for collection types. Only collections stay decoded between commands and need the optional methods. */
  readonly name?: CollectionType;
  /** Whether this type's commands overwrite a value of any type. */
  readonly replaces?: boolean;
  /** Whether `open` decodes every element, so that the value is worth caching between batches. */
  readonly isCostlyToOpen?: boolean;
  /** Decodes the value. A many-row collection starts empty. Returns undefined if the key holds another type. */
  open(held: KeyState, log: RollbackLog): T | undefined;
  /** Encodes a changed value as one row. */
  close(value: T, held: KeyState, log: RollbackLog): Written;
  isMissing(value: T): boolean;
  /**
   * Whether an element has this type's layout. Element rows do not record their type, so a concurrent large collection
   * of another type leaves rows under the key that must not be decoded. Undefined if any element can be decoded.
   */
  readonly canDecode?: ((element: Element) => boolean) | undefined;
  /** Whether a read has done decoding that later reads should not repeat. Without it, every read decodes the value. */
  wasCostlyToRead?(value: T): boolean;
  size?(value: T): number;
  /** The approximate memory of the loaded elements. */
  bytes?(value: T): number;
  /** The part of `bytes` that every load has. */
  fixedBytes?(value: T): number;
  /** Whether to keep the value loaded once it is so large that commands would only load it by name. */
  isWorthCaching?(value: T): boolean;
  /** Iterates over the elements in the type's natural order. */
  each?(value: T): Iterable<Element>;
  /** Adds elements from another key as new writes. */
  copy?(value: T, elements: readonly Element[]): void;
  /** Returns the elements renamed as `copy` would store them, or undefined if their names would not change. */
  named?(value: T, elements: Iterable<Element>): Iterable<Element> | undefined;
  /** Sets elements without logging them. Unless `areNew`, they are being loaded, or restored by a rollback. */
  applyChanges?(value: T, changes: ElementChanges, areNew: boolean): void;
  /**
   * Sets the unloaded part. Lists, streams and indexed sorted sets throw `NotLoaded` on access to it; other types only
   * add its count to their size.
   */
  setGap?(value: T, gap: Gap | undefined): void;
  /** Returns a function that passes the results of searches on to a fresh load of the same, unchanged collection. */
  findings?(value: T): ((next: unknown) => void) | undefined;
  /** The off-heap form of a hash, a set or a sorted set. */
  packed?(value: T): PackedElements | undefined;
}

/** One step of a scan: the names from `from` up to `to`, and the cursor that follows. */
export interface ScanStep {
  readonly from: string;
  readonly to: string | undefined;
  readonly next: number;
}
