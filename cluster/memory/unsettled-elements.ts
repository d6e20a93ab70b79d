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

const BLOCK_IDS_MAX = 512;

export class UnsettledElements {
  readonly #table: EntryTable;
  /** The ids of their entries. No block is empty. */
  readonly #blocks: number[][] = [];

  constructor(table: EntryTable) {
    this.#table = table;
  }

  /** HOT PATH. The entry has a record that its own row in the store lacks. */
  add(entry: Entry): void {
    if (!isElement(entry) || entry.inUnsettled) return;
    entry.inUnsettled = true;
    const { id } = entry;
    const [index, place] = this.#find(entry);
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
    const [index, place] = this.#find(entry);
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
  #find({ partition, db, key }: RowMark): [index: number, place: number] {
    const mark = { partition, db, key };
    const isBefore = (id: number): boolean => this.#table.compare(id, mark) < 0;
    const blocks = this.#blocks;
    const index = countFirst(blocks.length, (at) => isBefore(blocks[at][blocks[at].length - 1]));
    const block = blocks[index];
    return [index, block === undefined ? 0 : countFirst(block.length, (at) => isBefore(block[at]))];
  }
}
