export const CHANGED_MAX = 10_000;

/** The names of the rows of a collection that have changed, for somebody who has its elements in memory. */
export class ChangedRows extends Set<string> {
  /** More are not remembered one by one. */
  most = CHANGED_MAX;

  /** Adds a name. False: there are too many now. */
  takes(name: string): boolean {
    return this.add(name).size <= this.most;
  }
}
