/**
 * Combines the increments that a client pipelines behind an in-flight update of the same key. They then take two round
 * trips in total instead of two each, and each still gets the reply that it would have got alone.
 */
import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { Increment } from '../updates/increment.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { INCREMENTS_SUMMED_MAX } from './limits.js';

/** Receives the value after this increment, and the object after all the combined increments. */
export type IncrementDone = (
  failure: Failure | undefined,
  applied: boolean,
  value: Buffer | undefined,
  object: ObjectBytes | undefined,
) => void;

/** Larger sums are not combined, so that the arithmetic needs no checks. */
const SUM_MAX = BigInt(Number.MAX_SAFE_INTEGER);

export class IncrementSum {
  /** All increments combined into one update. */
  change: Increment;
  readonly #parts: { readonly change: Increment; readonly answer: IncrementDone }[];

  constructor(
    readonly address: Address,
    change: Increment,
    answer: IncrementDone,
  ) {
    this.change = change;
    this.#parts = [{ change, answer }];
  }

  /**
   * Adds an increment if possible. Only integers with the same sign are combined: then no value in between can overflow
   * unless the first or the last does.
   */
  tryAdd(change: Increment, answer: IncrementDone): boolean {
    const { by, isFloat } = this.change;
    const units = by.units + change.by.units;
    if (isFloat || change.isFloat || this.#parts.length === INCREMENTS_SUMMED_MAX) return false;
    if (by.units < 0n !== change.by.units < 0n || units > SUM_MAX || units < -SUM_MAX) return false;
    this.change = { ...change, by: { units, scale: 0 } };
    this.#parts.push({ change, answer });
    return true;
  }

  /**
   * Replies to each increment. If the sum could not be applied, returns the increments for individual retries instead,
   * because the first ones may not overflow.
   */
  ended(failure: Failure | undefined, value: Buffer | undefined, object: ObjectBytes | undefined): IncrementSum[] {
    const [only] = this.#parts;
    if (this.#parts.length === 1) {
      only?.answer(failure, failure === undefined, value, object);
      return [];
    }
    if (failure?.code === 'NotApplicable') {
      return this.#parts.map(({ change, answer }) => new IncrementSum(this.address, change, answer));
    }
    let reached = value === undefined ? 0n : BigInt(value.toString('latin1')) - this.change.by.units;
    for (const { change, answer } of this.#parts) {
      reached += change.by.units;
      answer(failure, failure === undefined, value && Buffer.from(String(reached), 'latin1'), object);
    }
    return [];
  }
}
