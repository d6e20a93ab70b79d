/**
 * Rows that are in value files but not yet in RocksDB (see `value-log.ts`). Once a key is here, its later writes go
 * here too until they are all checkpointed. As in RocksDB, large values are held as references.
 */
import type { StoreWrite } from '../../ports/store.js';

/** The value to write to RocksDB, or undefined for a deletion. */
export interface Stored {
  readonly value: Buffer | undefined;
}

export class FreshRow {
  /** The storage key, as a binary string. */
  readonly name: string;
  /** Undefined until a write completes. Reads then use the row in RocksDB. */
  latest: Stored | undefined;
  /** Reference count, held by in-flight batches and by the garbage collector while it moves the value. */
  holders = 0;

  constructor(name: string) {
    this.name = name;
  }
}

/** A row and its value at the start of a checkpoint. */
export interface RowSnapshot {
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

  /** Returns the key's row, creating it if needed, and pins it until `release`. */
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
  written(): RowSnapshot[] {
    const rows: RowSnapshot[] = [];
    for (const row of this.#rows.values()) {
      const { latest } = row;
      if (latest !== undefined) rows.push({ row, latest });
    }
    return rows;
  }

  /** Drops rows that RocksDB now has, unless they are pinned or have changed since. */
  checkpointed(rows: readonly RowSnapshot[]): void {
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
export function writeOf({ row, latest }: RowSnapshot): StoreWrite {
  return { key: Buffer.from(row.name, 'latin1'), value: latest.value };
}

function nameOf(key: Buffer): string {
  return key.toString('latin1');
}
