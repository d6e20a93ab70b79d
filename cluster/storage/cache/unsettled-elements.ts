/**
 * Elements of collections whose own row in the store may be older than their record, in the order of their rows. All others are in the
 * store as they are, which finds them in order by itself. None leaves memory before it has left this.
 */
import { countFirst } from '../../bytes/count-first.js';
import type { Timers } from '../../ports/timers.js';
import { DB_COUNT, isElement, type RowMark } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { type Entry, SETTLED } from './entry.js';
import type { EntryTable } from './entry-table.js';
import { BUFFER } from './waiters.js';

const BLOCK_IDS_MAX = 512;
/** Maximum elements sorted per tick, besides those written in it. */
const SORTED_PER_TICK = 1024;
const SORTED = -1;

export class UnsettledElements {
  readonly #table: EntryTable;
  /** The ids of their entries. No block is empty. */
  readonly #blocks: number[][] = [];

  /** By partition: the ids that are not sorted yet. Most elements reach the store before anything scans them, and never are. */
  readonly #backlogs: (number[] | undefined)[] = [];

  constructor(table: EntryTable) {
    this.#table = table;
  }

  /** HOT PATH. The entry has a record that its own row in the store lacks. */
  add(entry: Entry): void {
    if (!isElement(entry) || entry.inUnsettled) return;
    entry.inUnsettled = true;
    entry.backlogIndex = this.#backlogOf(entry.partition).push(entry.id) - 1;
  }

  /** Sorts a partition over several ticks, so that `between` does not block. Undefined: that is not necessary. */
  prepare(partition: Partition, timers: Timers): Promise<void> | undefined {
    const { length } = this.#backlogOf(partition);
    const sort = async (): Promise<void> => {
      for (let left = length - SORTED_PER_TICK; left > 0; left -= SORTED_PER_TICK) {
        this.#sortDownTo(partition, left);
        await new Promise<void>((resolve) => timers.endOfTurn(resolve));
      }
    };
    return length > SORTED_PER_TICK ? sort() : undefined;
  }

  #backlogOf(partition: Partition): number[] {
    this.#backlogs[partition] ??= [];
    return this.#backlogs[partition];
  }

  #sortDownTo(partition: Partition, left: number): void {
    for (const id of this.#backlogOf(partition).splice(left)) this.#insert(this.#table.at(id));
  }

  #insert(entry: Entry): void {
    const { id } = entry;
    entry.backlogIndex = SORTED;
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
    if (entry.backlogIndex !== SORTED) {
      const backlog = this.#backlogOf(entry.partition);
      const last = this.#table.at(backlog[backlog.length - 1]);
      last.backlogIndex = entry.backlogIndex;
      backlog[entry.backlogIndex] = last.id;
      backlog.pop();
      return;
    }
    const [index, place] = this.#find(entry.address);
    const block = this.#blocks[index];
    block.splice(place, 1);
    if (block.length === 0) this.#blocks.splice(index, 1);
  }

  /** The ids of those with `from` <= address < `to` in one partition, or from the last one back. None may be added or removed meanwhile. */
  between(from: RowMark, to: RowMark, isBack: boolean): Iterable<number> {
    if (isElement(to)) this.#sortDownTo(to.partition, 0);
    return this.#sorted(from, to, isBack);
  }

  *#sorted(from: RowMark, to: RowMark, isBack: boolean): Generator<number, void> {
    const [first, start] = this.#find(from);
    const [last, end] = this.#find(to);
    for (let index = isBack ? last : first; index >= first && index <= last; index += isBack ? -1 : 1) {
      const ids = (this.#blocks[index] ?? []).slice(index === first ? start : 0, index === last ? end : undefined);
      yield* isBack ? ids.reverse() : ids;
    }
  }

  /** The ids of all in a partition, in any order. */
  *of(partition: Partition): Iterable<number> {
    yield* this.#sorted({ partition, db: DB_COUNT, key: '' }, { partition, db: 2 * DB_COUNT, key: '' }, false);
    yield* this.#backlogOf(partition);
  }

  /** Block and place of the first one that does not come before this. */
  #find(mark: RowMark): [index: number, place: number] {
    const isBefore = (id: number): boolean => this.#table.compare(id, mark) < 0;
    const blocks = this.#blocks;
    const index = countFirst(blocks.length, (at) => isBefore(blocks[at][blocks[at].length - 1]));
    const block = blocks[index];
    return [index, block === undefined ? 0 : countFirst(block.length, (at) => isBefore(block[at]))];
  }
}
