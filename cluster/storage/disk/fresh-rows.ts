/**
 * Rows that are in value files, but not in RocksDB yet (see `value-log.ts`). While a key is here, its writes come here
 * too, until everything is settled. Long values are references here as well.
 */
import type { StoreRow, StoreWrite } from '../../ports/store.js';

/** What RocksDB should have for a key. Undefined: nothing. */
export interface Stored {
  readonly value: Buffer | undefined;
}

export class FreshRow {
  /** The storage key, as a binary string. */
  readonly name: string;
  /** Undefined: nothing was written yet, so the row in RocksDB counts. */
  latest: Stored | undefined;
  /** How many users still need this row: batches under way, and the collector while it moves the value. */
  holders = 0;

  constructor(name: string) {
    this.name = name;
  }
}

/** A row at the moment when it began to be settled. */
export interface SettledRow {
  readonly row: FreshRow;
  readonly latest: Stored;
}

export class FreshRows {
  readonly #rows = new Map<string, FreshRow>();

  get isEmpty(): boolean {
    return this.#rows.size === 0;
  }

  /** HOT PATH. */
  get(key: Buffer): FreshRow | undefined {
    return this.#rows.size === 0 ? undefined : this.#rows.get(nameOf(key));
  }

  /** The row of this key. It stays until it is released. */
  hold(key: Buffer): FreshRow {
    const name = nameOf(key);
    let row = this.#rows.get(name);
    if (row === undefined) {
      row = new FreshRow(name);
      this.#rows.set(name, row);
    }
    row.holders++;
    return row;
  }

  release(row: FreshRow): void {
    row.holders--;
    if (row.holders === 0 && row.latest === undefined) this.#rows.delete(row.name);
  }

  /** All rows that were written. */
  written(): SettledRow[] {
    const rows: SettledRow[] = [];
    for (const row of this.#rows.values()) {
      const { latest } = row;
      if (latest !== undefined) rows.push({ row, latest });
    }
    return rows;
  }

  /** RocksDB has these rows now. */
  settled(rows: readonly SettledRow[]): void {
    for (const { row, latest } of rows) {
      if (row.latest === latest && row.holders === 0) this.#rows.delete(row.name);
    }
  }

  /** Rows with `from` <= key < `to`, in the order of their keys. */
  between(from: Buffer, to: Buffer): StoreWrite[] {
    if (this.isEmpty) return [];
    const first = nameOf(from);
    const end = nameOf(to);
    return this.written()
      .filter(({ row: { name } }) => name >= first && name < end)
      .sort((one, other) => (one.row.name < other.row.name ? -1 : 1))
      .map(writeOf);
  }
}

/** The write that puts the row into RocksDB. */
export function writeOf({ row, latest }: SettledRow): StoreWrite {
  return { key: Buffer.from(row.name, 'latin1'), value: latest.value };
}

/** Merges the rows of a scan with others. For equal keys the others count. */
export class MergedRows {
  readonly #next: (count: number) => Promise<StoreRow[]>;
  readonly #others: readonly StoreWrite[];
  #nextOther = 0;
  #rows: StoreRow[] = [];
  #nextRow = 0;
  #isMore = true;
  readonly #isBack: boolean;

  /** `others` must be in the order of the scan: that of their keys, or `isBack`, from the last one back. */
  constructor(next: (count: number) => Promise<StoreRow[]>, others: readonly StoreWrite[], isBack = false) {
    this.#next = next;
    this.#others = others;
    this.#isBack = isBack;
  }

  /** Up to `count` further rows. Fewer means that this was the end. */
  async take(count: number): Promise<StoreRow[]> {
    if (this.#others.length === 0) return this.#next(count);
    const taken: StoreRow[] = [];
    while (taken.length < count) {
      if (this.#nextRow === this.#rows.length && this.#isMore) {
        this.#rows = await this.#next(count);
        this.#nextRow = 0;
        this.#isMore = this.#rows.length === count;
      }
      const row = this.#rows[this.#nextRow];
      const other = this.#others[this.#nextOther];
      if (row === undefined && other === undefined) break;
      const order = compare(row, other, this.#isBack);
      if (order <= 0) this.#nextRow++;
      if (order >= 0) this.#nextOther++;
      if (order < 0 && row !== undefined) taken.push(row);
      else if (other?.value !== undefined) taken.push({ key: other.key, value: other.value });
    }
    return taken;
  }
}

/** A missing row sorts last. */
function compare(row: StoreRow | undefined, other: StoreWrite | undefined, isBack: boolean): number {
  if (row === undefined) return 1;
  if (other === undefined) return -1;
  return isBack ? Buffer.compare(other.key, row.key) : Buffer.compare(row.key, other.key);
}

function nameOf(key: Buffer): string {
  return key.toString('latin1');
}
