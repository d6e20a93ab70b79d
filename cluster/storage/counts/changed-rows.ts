import { elementName, type KeyCursor } from '../../ring/address.js';
export const CHANGED_MAX = 10_000;

/** Tracks the names of a collection's changed rows, so that an in-memory copy of the collection can be updated. */
export class ChangedRows {
  names = new Set<string>();
  /** Maximum number of names to track. */
  limit = CHANGED_MAX;
  /** Set while the in-memory copy writes its own changes, which need no tracking. */
  isMuted = false;
  readonly has = (name: string): boolean => this.names.has(name);
  readonly add = (name: string): void => void this.names.add(name);

  get size(): number {
    return this.names.size;
  }

  /**
   * Allocates a new Set, because `Set.clear` links the old hash table to its successor. Once one table reached V8's old
   * generation, all later names would be promoted too.
   */
  clear(): void {
    this.names = new Set();
  }

  /** Adds an element's name. Returns false once the limit is exceeded. */
  tryAdd(element: KeyCursor): boolean {
    return this.isMuted || this.names.add(elementName(element)).size <= this.limit;
  }
}
