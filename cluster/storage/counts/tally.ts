/** The count and the sum of a collection's rows. */

/** The elements that live and are not hidden: how many, and the sum of their names and versions. */
export interface Summary {
  readonly count: number;
  readonly sum: number;
}

/** `more`: how many elements the rows have beside the first of each (`runs.ts`). */
export interface Counted extends Summary {
  readonly more?: number;
}

/** Counts elements that live: those of a snapshot, and what has changed since. */
export class Tally {
  /** How many elements have come to life since this was made, less those that have died. */
  #changes = 0;
  /** How many lived then, if `#flushes` is still right; undefined: not known. */
  #before: number | undefined;
  /** The sum of the elements that have come to life or died since this was made, and that of those that lived then. */
  #sumOfChanges = 0;
  #sumBefore = 0;
  /** The same for `Counted.more`. */
  #moreOfChanges = 0;
  #moreBefore = 0;
  /** How often the database had been flushed when that was found out. */
  #flushes = 0;

  /** `term`: of the element's sum. */
  add(change: 1 | -1, term: number, more: number): void {
    this.#changes += change;
    this.#moreOfChanges += change * more;
    this.#sumOfChanges ^= term;
  }

  /** To be called when a snapshot is made. What that calls gets what the snapshot had. */
  snapshot(): (had: Counted, flushes: number) => void {
    const [changesThen, sumThen, moreThen] = [this.#changes, this.#sumOfChanges, this.#moreOfChanges];
    return ({ count, sum, more = 0 }, flushes) => {
      this.#moreBefore = more - moreThen;
      this.#before = count - changesThen;
      this.#sumBefore = sum ^ sumThen;
      this.#flushes = flushes;
    };
  }

  /** `flushes`: how often the database was flushed. Undefined: not known. */
  summary(flushes: number): Summary | undefined {
    if (this.#before === undefined || this.#flushes !== flushes) return undefined;
    return { count: this.#before + this.#changes, sum: (this.#sumBefore ^ this.#sumOfChanges) >>> 0 };
  }

  counted(flushes: number): Required<Counted> | undefined {
    const summary = this.summary(flushes);
    return summary && { ...summary, more: this.#moreBefore + this.#moreOfChanges };
  }

  /** As `summary`, without the sum. */
  count(flushes: number): number | undefined {
    return this.#before === undefined || this.#flushes !== flushes ? undefined : this.#before + this.#changes;
  }
}
