/**
 * Elements of collections whose own row in the store may be older than their record, in the order of their rows. All others are in the
 * store as they are, which finds them in order by itself. None leaves memory before it has left this.
 */
import { countFirst } from '../count-first.js';
import { DB_COUNT, isElement, type RowMark } from '../ring/address.js';
import type { Partition } from '../ring/slots.js';
import { type Entry, SETTLED } from './entry.js';
import type { EntryTable } from './entry-table.js';
import { BUFFER } from './waiters.js';

const BLOCK_IDS_MAX = 256;
const HINTS = 1024;

export class UnsettledElements {
  readonly #table: EntryTable;
  /** The ids of their entries. No block is empty. */
  readonly #blocks: number[][] = [];

  /** By partition, modulo their number: the block and position of the last search. Queues add and remove next to it. */
  readonly #hints = new Int32Array(2 * HINTS);

  constructor(table: EntryTable) {
    this.#table = table;
  }

  /** HOT PATH. The entry has a record that its own row in the store lacks. */
  add(entry: Entry): void {
    if (!isElement(entry) || entry.inUnsettled) return;
    entry.inUnsettled = true;
    const { id } = entry;
    const [index, place] = this.#find(entry.address);
    const block = this.#blocks[index];
    if (block === undefined) {
      const last = this.#blocks.at(-1);
      // What grows at the end is not split.
      if (last === undefined || last.length === BLOCK_IDS_MAX) this.#blocks.push([id]);
      else last.push(id);
    } else {
      block.splice(place, 0, id);
      const half = BLOCK_IDS_MAX / 2;
      // Both are copies, because the block would keep room for all.
      if (block.length > BLOCK_IDS_MAX) this.#blocks.splice(index, 1, block.slice(0, half), block.slice(half));
    }
  }

  /** HOT PATH. The store may have the record in its own row by now. */
  look(entry: Entry): void {
    if (!entry.inUnsettled || entry.generation !== SETTLED || entry.durable === BUFFER) return;
    entry.inUnsettled = false;
    const [index, place] = this.#find(entry.address);
    const block = this.#blocks[index];
    block.splice(place, 1);
    if (block.length === 0) this.#blocks.splice(index, 1);
  }

  /** The ids of those with `from` <= address < `to`, or from the last one back. None may be added or removed meanwhile. */
  *between(from: RowMark, to: RowMark, isBack: boolean): Generator<number, void> {
    const [first, start] = this.#find(from);
    const [last, end] = this.#find(to);
    for (let index = isBack ? last : first; index >= first && index <= last; index += isBack ? -1 : 1) {
      const ids = (this.#blocks[index] ?? []).slice(index === first ? start : 0, index === last ? end : undefined);
      yield* isBack ? ids.reverse() : ids;
    }
  }

  /** The ids of all in a partition. */
  of(partition: Partition): Iterable<number> {
    return this.between({ partition, db: DB_COUNT, key: '' }, { partition, db: 2 * DB_COUNT, key: '' }, false);
  }

  /** Block and place of the first one that does not come before this. */
  #find(mark: RowMark): [index: number, place: number] {
    const isBefore = (id: number): boolean => this.#table.compare(id, mark) < 0;
    const [blocks, hints, hint] = [this.#blocks, this.#hints, 2 * (mark.partition % HINTS)];
    hints[hint] = countNear(blocks.length, hints[hint], (at) => isBefore(blocks[at][blocks[at].length - 1]));
    const block = blocks[hints[hint]] ?? [];
    hints[hint + 1] = countNear(block.length, hints[hint + 1], (at) => isBefore(block[at]));
    return [hints[hint], hints[hint + 1]];
  }
}

/** As `countFirst`, but takes only two tests if the result is `guess` or one more. */
function countNear(length: number, guess: number, holds: (at: number) => boolean): number {
  if (guess >= length) return countFirst(length, holds);
  if (!holds(guess)) return guess === 0 || holds(guess - 1) ? guess : countFirst(guess - 1, holds);
  if (guess + 1 === length || !holds(guess + 1)) return guess + 1;
  return guess + 2 + countFirst(length - guess - 2, (at) => holds(guess + 2 + at));
}
