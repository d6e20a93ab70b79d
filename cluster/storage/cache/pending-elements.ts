/**
 * A sorted index of the cached collection elements whose store row may be stale. Range scans merge them with the store,
 * which already has all other elements in order. An entry cannot be evicted while it is listed here.
 */
import { binarySearch } from '../../bytes/binary-search.js';
import type { Timers } from '../../ports/timers.js';
import { DB_COUNT, isElement, type RowCursor } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { CHECKPOINTED, type Entry } from './entry.js';
import type { EntryTable } from './entry-table.js';
import { BUFFER } from './waiters.js';

const BLOCK_IDS_MAX = 512;
/** Maximum elements sorted per tick, in addition to those written during that tick. */
const SORTED_PER_TICK = 1024;
const SORTED = -1;

export class PendingElements {
  readonly #table: EntryTable;
  /** Entry ids in sorted order. No block is empty. */
  readonly #blocks: number[][] = [];

  /** Unsorted ids, by partition. Sorting is lazy, because most elements reach the store before any scan needs them. */
  readonly #backlogs: (number[] | undefined)[] = [];

  constructor(table: EntryTable) {
    this.#table = table;
  }

  /** HOT PATH. Called when the entry's record becomes newer than its store row. */
  add(entry: Entry): void {
    if (!isElement(entry) || entry.inPending) return;
    entry.inPending = true;
    entry.backlogIndex = this.#backlogOf(entry.partition).push(entry.id) - 1;
  }

  /**
   * Sorts a partition's backlog over several ticks, so that `between` does not block. Returns undefined if the backlog
   * is already small.
   */
  prepare(partition: Partition, timers: Timers): Promise<void> | undefined {
    const { length } = this.#backlogOf(partition);
    const sort = async (): Promise<void> => {
      for (let left = length - SORTED_PER_TICK; left > 0; left -= SORTED_PER_TICK) {
        this.#sortDownTo(partition, left);
        await new Promise<void>((resolve) => timers.endOfTick(resolve));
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
    const [index, offset] = this.#find(entry.address);
    const block = this.#blocks[index];
    if (block === undefined) {
      const last = this.#blocks.at(-1);
      // When appending, start a new block instead of splitting the last one.
      if (last === undefined || last.length === BLOCK_IDS_MAX) this.#blocks.push([id]);
      else last.push(id);
    } else {
      block.splice(offset, 0, id);
      const half = BLOCK_IDS_MAX / 2;
      // Copy both halves, because the original array would keep its full capacity.
      if (block.length > BLOCK_IDS_MAX) this.#blocks.splice(index, 1, block.slice(0, half), block.slice(half));
    }
  }

  /** HOT PATH. Removes the entry if its store row is now up to date. */
  removeIfStored(entry: Entry): void {
    if (!entry.inPending || entry.generation !== CHECKPOINTED || entry.durable === BUFFER) return;
    entry.inPending = false;
    if (entry.backlogIndex !== SORTED) {
      const backlog = this.#backlogOf(entry.partition);
      const last = this.#table.at(backlog[backlog.length - 1]);
      last.backlogIndex = entry.backlogIndex;
      backlog[entry.backlogIndex] = last.id;
      backlog.pop();
      return;
    }
    const [index, offset] = this.#find(entry.address);
    const block = this.#blocks[index];
    block.splice(offset, 1);
    if (block.length === 0) this.#blocks.splice(index, 1);
  }

  /**
   * Iterates over the ids with `from` <= address < `to` in one partition. No entries may be added or removed during
   * iteration.
   */
  between(from: RowCursor, to: RowCursor, isReverse: boolean): Iterable<number> {
    if (isElement(to)) this.#sortDownTo(to.partition, 0);
    return this.#sorted(from, to, isReverse);
  }

  *#sorted(from: RowCursor, to: RowCursor, isReverse: boolean): Generator<number, void> {
    const [first, start] = this.#find(from);
    const [last, end] = this.#find(to);
    for (let index = isReverse ? last : first; index >= first && index <= last; index += isReverse ? -1 : 1) {
      const ids = (this.#blocks[index] ?? []).slice(index === first ? start : 0, index === last ? end : undefined);
      yield* isReverse ? ids.reverse() : ids;
    }
  }

  /** Iterates over all ids of a partition, in no particular order. */
  *of(partition: Partition): Iterable<number> {
    yield* this.#sorted({ partition, db: DB_COUNT, key: '' }, { partition, db: 2 * DB_COUNT, key: '' }, false);
    yield* this.#backlogOf(partition);
  }

  /** Returns the block index and offset of the first entry at or after `mark`. */
  #find(mark: RowCursor): [index: number, place: number] {
    const isBefore = (id: number): boolean => this.#table.compare(id, mark) < 0;
    const blocks = this.#blocks;
    const index = binarySearch(blocks.length, (at) => isBefore(blocks[at][blocks[at].length - 1]));
    const block = blocks[index];
    return [index, block === undefined ? 0 : binarySearch(block.length, (at) => isBefore(block[at]))];
  }
}
