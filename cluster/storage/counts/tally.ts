/** The count and checksum of a collection's rows. */

/** The number of visible live elements, and a checksum of their names and versions. */
export interface Summary {
  readonly count: number;
  readonly sum: number;
}

/** `extra` is the number of elements beyond one per row (see `runs.ts`). */
export interface Counted extends Summary {
  readonly extra?: number;
}

export const EMPTY: Summary = { count: 0, sum: 0 };

/** Counts live elements as a snapshot total plus the changes since. */
export class ElementTally {
  /** Net number of elements added since this tally was created. */
  #changes = 0;
  /** Element count when this tally was created, or undefined if unknown. Valid only while `#flushes` is current. */
  #before: number | undefined;
  /** Checksum of the elements added or removed since this tally was created, and of the initial elements. */
  #sumOfChanges = 0;
  #sumBefore = 0;
  /** Net change and initial value of `Counted.extra`. */
  #extraOfChanges = 0;
  #extraBefore = 0;
  /** The database's flush count when the initial values were determined. */
  #flushes = 0;

  /** Returns a tally that starts from `counted`, or from an unknown total. */
  static of(counted: Counted | undefined, flushes: number): ElementTally {
    const tally = new ElementTally();
    if (counted !== undefined) tally.snapshot()(counted, flushes);
    return tally;
  }

  /** `term` is the element's contribution to the checksum. */
  add(change: 1 | -1, term: number, extra: number): void {
    this.#changes += change;
    this.#extraOfChanges += change * extra;
    this.#sumOfChanges ^= term;
  }

  /** Call when taking a snapshot. Returns a callback that takes the totals found in that snapshot. */
  snapshot(): (counted: Counted, flushes: number) => void {
    const [changesThen, sumThen, extraThen] = [this.#changes, this.#sumOfChanges, this.#extraOfChanges];
    return ({ count, sum, extra = 0 }, flushes) => {
      this.#extraBefore = extra - extraThen;
      this.#before = count - changesThen;
      this.#sumBefore = sum ^ sumThen;
      this.#flushes = flushes;
    };
  }

  /** Returns undefined if the count is unknown or predates a flush. `flushes` is the database's current flush count. */
  summary(flushes: number): Summary | undefined {
    if (this.#before === undefined || this.#flushes !== flushes) return undefined;
    return { count: this.#before + this.#changes, sum: (this.#sumBefore ^ this.#sumOfChanges) >>> 0 };
  }

  counted(flushes: number): Required<Counted> | undefined {
    const summary = this.summary(flushes);
    return summary && { ...summary, extra: this.#extraBefore + this.#extraOfChanges };
  }

  /** Like `summary`, without the checksum. */
  count(flushes: number): number | undefined {
    return this.#before === undefined || this.#flushes !== flushes ? undefined : this.#before + this.#changes;
  }
}

export function countIn(counted: { count: number; sum: number; extra: number }, term: number, extra: number): void {
  counted.count++;
  counted.sum ^= term;
  counted.extra += extra;
}
