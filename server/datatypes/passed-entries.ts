/**
 * Which entries of a stream a group has had: for each node that has added some, ranges of their numbers. These rise without a gap, so that
 * one range is enough as long as nothing comes late. Two such records join to one, whatever order they are joined in.
 */
import type { FieldReader, FieldWriter } from '../../cluster/bytes/byte-fields.js';

export class PassedEntries {
  /** By writer: first, last, first, last … None touch, and they rise. */
  readonly #ranges = new Map<string, number[]>();

  has(writer: string, number: number): boolean {
    const ranges = this.#ranges.get(writer);
    if (ranges === undefined) return false;
    const at = placeOf(ranges, number);
    return at < ranges.length && (ranges[at] as number) <= number;
  }

  /** Adds the numbers from `first` to `last`. */
  add(writer: string, first: number, last = first): void {
    const ranges = this.#ranges.get(writer) ?? [];
    this.#ranges.set(writer, ranges);
    // All that these numbers touch becomes one range.
    const from = placeOf(ranges, first - 1);
    let to = from;
    while (to < ranges.length && (ranges[to] as number) <= last + 1) to += 2;
    const low = to > from ? Math.min(first, ranges[from] as number) : first;
    const high = to > from ? Math.max(last, ranges[to - 1] as number) : last;
    ranges.splice(from, to - from, low, high);
  }

  /** Whether it has all numbers that the other has. */
  covers(other: PassedEntries): boolean {
    return [...other.#ranges].every(([writer, theirs]) => {
      const ranges = this.#ranges.get(writer) ?? [];
      return theirs.every((first, at) => {
        if (at % 2 === 1) return true;
        const place = placeOf(ranges, theirs[at + 1]);
        return place < ranges.length && ranges[place] <= first;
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

  /** Adds all that another record has. */
  join(reader: FieldReader): void {
    for (let left = reader.u32(); left > 0; left--) {
      const name = reader.bytes().toString('latin1');
      for (let numbers = reader.u32(); numbers > 0; numbers -= 2) this.add(name, reader.u64(), reader.u64());
    }
  }
}

/** Where the first range begins that ends at this number or behind it. */
function placeOf(ranges: readonly number[], number: number): number {
  let [low, high] = [0, ranges.length / 2];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ranges[2 * middle + 1] as number) < number) low = middle + 1;
    else high = middle;
  }
  return 2 * low;
}
