/**
 * HOT PATH. Tracks which stream entries a consumer group has consumed, as ranges of sequence numbers per writing node.
 * Each writer numbers its entries consecutively, so one range suffices unless entries arrive late. Merging is
 * commutative.
 */
import type { FieldReader, FieldWriter } from '../../../cluster/bytes/byte-fields.js';

export class DeliveredRanges {
  /** Per writer, a flat array of first, last, first, last … The ranges are ascending and never overlap or touch. */
  readonly #ranges = new Map<string, number[]>();

  /** Whether all numbers from `first` to `last` are included. */
  has(writer: string, first: number, last = first): boolean {
    const ranges = this.#ranges.get(writer);
    if (ranges === undefined || last < first) return last < first;
    const at = findRange(ranges, last);
    return at < ranges.length && (ranges[at] as number) <= first;
  }

  copy(): DeliveredRanges {
    const copy = new DeliveredRanges();
    for (const [writer, ranges] of this.#ranges) copy.#ranges.set(writer, [...ranges]);
    return copy;
  }

  /** Adds the numbers from `first` to `last`. */
  add(writer: string, first: number, last = first): void {
    const ranges = this.#ranges.get(writer) ?? [];
    this.#ranges.set(writer, ranges);
    // Coalesce all overlapping and adjacent ranges.
    const from = findRange(ranges, first - 1);
    let to = from;
    while (to < ranges.length && (ranges[to] as number) <= last + 1) to += 2;
    const low = to > from ? Math.min(first, ranges[from] as number) : first;
    const high = to > from ? Math.max(last, ranges[to - 1] as number) : last;
    ranges.splice(from, to - from, low, high);
  }

  /** Whether this is a superset of `other`. */
  covers(other: DeliveredRanges): boolean {
    return [...other.#ranges].every(([writer, theirs]) => {
      const ranges = this.#ranges.get(writer) ?? [];
      return theirs.every((first, at) => {
        if (at % 2 === 1) return true;
        const index = findRange(ranges, theirs[at + 1]);
        return index < ranges.length && ranges[index] <= first;
      });
    });
  }

  clear(): void {
    this.#ranges.clear();
  }

  write(writer: FieldWriter): void {
    writer.u32(this.#ranges.size);
    for (const [name, ranges] of this.#ranges) {
      writer.bytes(Buffer.from(name, 'latin1')).u32(ranges.length);
      for (const number of ranges) writer.u64(number);
    }
  }

  /** Merges in a serialized record. */
  join(reader: FieldReader): void {
    for (let left = reader.u32(); left > 0; left--) {
      const name = reader.bytes().toString('latin1');
      for (let numbers = reader.u32(); numbers > 0; numbers -= 2) this.add(name, reader.u64(), reader.u64());
    }
  }
}

/** Returns the array index of the first range that ends at or after `number`. */
function findRange(ranges: readonly number[], number: number): number {
  let [low, high] = [0, ranges.length / 2];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ranges[2 * middle + 1] as number) < number) low = middle + 1;
    else high = middle;
  }
  return 2 * low;
}
