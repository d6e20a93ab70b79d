import { elementName, type KeyMark } from '../../ring/address.js';
export const CHANGED_MAX = 10_000;

/** The names of the rows of a collection that have changed, for somebody who has its elements in memory. */
export class ChangedRows {
  names = new Set<string>();
  /** More are not remembered one by one. */
  most = CHANGED_MAX;
  /** Set while the follower stores its own rows, which it has in memory already. */
  isMuted = false;
  readonly has = (name: string): boolean => this.names.has(name);
  readonly add = (name: string): void => void this.names.add(name);

  get size(): number {
    return this.names.size;
  }

  /** `Set.clear` links the old table to its successor. Once one table is in V8's old generation, all later names would be promoted. */
  clear(): void {
    this.names = new Set();
  }

  /** Adds the name of an element. False: there are too many now. */
  takes(element: KeyMark): boolean {
    return this.isMuted || this.names.add(elementName(element)).size <= this.most;
  }
}
