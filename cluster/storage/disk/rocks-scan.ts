/**
 * Reads rows of RocksDB in their order, and goes on behind a damaged block of a table: other nodes can only replace what is known to be
 * missing.
 */
import type { RocksDatabase } from '@harperfast/rocksdb-js';
import type { StoreRow } from '../../ports/store.js';

/** The binding has room for bounds of this length. */
const BOUND_BYTES_MAX = 2_000;
/** So many bytes of a key, behind those that it shares with the end, are looked at to find where a damaged block ends. */
const SEARCHED_BYTES = 32;
const DAMAGED = Buffer.alloc(0);

export class RocksScan {
  readonly #db: RocksDatabase;
  readonly #to: Buffer;
  /** Rows before this one are not given. */
  #from: Buffer;
  #rows: Iterator<unknown>;
  /** Whether the binding gives no row outside them. Then no key has to be compared here. */
  #areBoundsExact: boolean;

  /** Shows the rows of this moment, those behind damage as they are when it is met. */
  constructor(db: RocksDatabase, from: Buffer, to: Buffer) {
    this.#db = db;
    this.#from = from;
    this.#to = to;
    this.#rows = this.#rowsFrom(from);
    this.#areBoundsExact = from.length <= BOUND_BYTES_MAX && to.length <= BOUND_BYTES_MAX;
  }

  /** Up to `count` rows. What is damaged is one row without a value. Throws what RocksDB says if it can't read. */
  take(count: number): StoreRow[] {
    const taken: StoreRow[] = [];
    while (taken.length < count) {
      const row = this.#next();
      if (row === undefined) break;
      const isWithin = this.#areBoundsExact || row.value === DAMAGED;
      if (!isWithin && row.key.compare(this.#to) >= 0) break;
      if (isWithin || this.#from.compare(row.key) <= 0) taken.push(row);
    }
    return taken;
  }

  close(): void {
    this.#rows.return?.();
  }

  #next(): StoreRow | undefined {
    try {
      const { done, value } = this.#rows.next();
      if (done === true) return undefined;
      const row = value as StoreRow;
      if (this.#areBoundsExact || row.key.compare(this.#from) > 0) this.#from = row.key;
      return row;
    } catch (error) {
      if (!isCorruption(error)) throw error;
      const key = this.#from;
      this.#areBoundsExact = false;
      this.#from = this.#readableBehind(key);
      this.#rows = this.#rowsFrom(this.#from);
      return { key, value: DAMAGED };
    }
  }

  /** From where on rows can be read again. Every place before that, from `damaged` on, leads into the damaged block. */
  #readableBehind(damaged: Buffer): Buffer {
    let shared = 0;
    while (shared < this.#to.length && damaged[shared] === this.#to[shared]) shared++;
    const bytes = shared + SEARCHED_BYTES;
    let below = numberOf(damaged, bytes);
    let sound = numberOf(this.#to, bytes);
    while (sound - below > 1n) {
      const middle = (below + sound) / 2n;
      if (this.#isReadable(keyOf(middle, bytes))) sound = middle;
      else below = middle;
    }
    return keyOf(sound, bytes);
  }

  #isReadable(from: Buffer): boolean {
    const rows = this.#rowsFrom(from);
    try {
      rows.next();
      return true;
    } catch (error) {
      if (!isCorruption(error)) throw error;
      return false;
    } finally {
      rows.return?.();
    }
  }

  #rowsFrom(from: Buffer): Iterator<unknown> {
    return this.#db
      .getRange({ start: from.subarray(0, BOUND_BYTES_MAX), end: boundAbove(this.#to) })
      [Symbol.iterator]();
  }
}

/** Reads rows from the last one back. */
export class RocksScanBack {
  readonly #from: Buffer;
  readonly #to: Buffer;
  readonly #rows: Iterator<unknown>;

  /** Shows the rows of this moment. */
  constructor(db: RocksDatabase, from: Buffer, to: Buffer) {
    this.#from = from;
    this.#to = to;
    const bounds = { start: boundAbove(to), end: from.subarray(0, BOUND_BYTES_MAX) };
    this.#rows = db
      .getRange({ ...bounds, reverse: true, exclusiveStart: false, inclusiveEnd: false })
      [Symbol.iterator]();
  }

  /** Up to `count` rows. Throws what RocksDB says if it can't read, or meets damage. */
  take(count: number): StoreRow[] {
    const taken: StoreRow[] = [];
    while (taken.length < count) {
      const { done, value } = this.#rows.next();
      if (done === true) break;
      const row = value as StoreRow;
      if (this.#from.compare(row.key) <= 0 && this.#to.compare(row.key) > 0) taken.push(row);
    }
    return taken;
  }

  close(): void {
    this.#rows.return?.();
  }
}

/** A bound that the binding has room for, and that leaves out nothing below `to`. */
function boundAbove(to: Buffer): Buffer {
  if (to.length <= BOUND_BYTES_MAX) return to;
  return keyOf(numberOf(to, BOUND_BYTES_MAX) + 1n, BOUND_BYTES_MAX);
}

function isCorruption(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ERR_CORRUPTION';
}

/** The first bytes of a key as a number. */
function numberOf(key: Buffer, bytes: number): bigint {
  const padded = Buffer.alloc(bytes);
  key.copy(padded);
  return BigInt(`0x${padded.toString('hex')}`);
}

function keyOf(number: bigint, bytes: number): Buffer {
  return Buffer.from(number.toString(16).padStart(2 * bytes, '0'), 'hex');
}
