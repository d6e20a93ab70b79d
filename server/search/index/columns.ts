/** HOT PATH. Append-only columns outside V8's heap. Their rows are numbered from 0, and are written in that order. */

import { isTextOf, textOf, writeText } from '../../../cluster/bytes/short-bytes.js';
import type { Meter, Values } from './meter.js';

/** A list of numbers in each row. */
export class ListColumn<T extends Values> {
  /** The values of all rows, and where each row ends. Both are replaced when the column grows. */
  values: T;
  ends: Int32Array;
  /** Includes the values of the row that is being written. */
  #length = 0;
  #capacity = 0;

  constructor(
    private readonly meter: Meter,
    empty: T,
  ) {
    this.values = meter.count(empty);
    this.ends = meter.count(new Int32Array(0));
  }

  startOf(row: number): number {
    return row === 0 ? 0 : this.ends[row - 1];
  }

  endOf(row: number): number {
    return this.ends[row];
  }

  /** Appends `count` values, and returns the place of the first. The caller then writes them. */
  extend(count: number): number {
    const start = this.#length;
    if (start + count > this.#capacity) {
      this.values = this.meter.grown(this.values, start + count);
      this.#capacity = this.values.length;
    }
    this.#length += count;
    return start;
  }

  /** The values since the previous row belong to this one. */
  finish(row: number): void {
    if (row === this.ends.length) this.ends = this.meter.grown(this.ends, row + 1);
    this.ends[row] = this.#length;
  }
}

/** A binary string in each row, or none. A string ends with a spare byte, so only a missing one has no bytes. */
export class StringColumn extends ListColumn<Buffer> {
  constructor(meter: Meter) {
    super(meter, Buffer.alloc(0));
  }

  put(row: number, text: string | undefined): void {
    if (text !== undefined) {
      const start = this.extend(text.length + 1);
      writeText(text, this.values, start);
    }
    this.finish(row);
  }

  has(row: number): boolean {
    return this.endOf(row) > this.startOf(row);
  }

  /** The row must have a string, also for the methods below. */
  textAt(row: number): string {
    return textOf(this.values, this.startOf(row), this.endOf(row) - 1);
  }

  equals(row: number, text: string): boolean {
    return isTextOf(text, this.values, this.startOf(row), this.endOf(row) - 1);
  }

  /** Negative if the row's string precedes `text`. */
  compare(row: number, text: string): number {
    const start = this.startOf(row);
    const length = this.endOf(row) - 1 - start;
    for (let at = 0; at < length && at < text.length; at++) {
      const difference = this.values[start + at] - text.charCodeAt(at);
      if (difference !== 0) return difference;
    }
    return length - text.length;
  }
}
