import { elementName, type KeyMark } from '../ring/address.js';
export const CHANGED_MAX = 10_000;

/** The names of the rows of a collection that have changed, for somebody who has its elements in memory. */
export class ChangedRows extends Set<string> {
  /** More are not remembered one by one. */
  most = CHANGED_MAX;

  /** Set while the follower stores its own rows, which it has in memory already. */
  isMuted = false;

  /** Adds the name of an element. False: there are too many now. */
  takes(element: KeyMark): boolean {
    return this.isMuted || this.add(elementName(element)).size <= this.most;
  }
}
