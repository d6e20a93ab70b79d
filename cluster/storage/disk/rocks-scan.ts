/**
 * Range scans over RocksDB. A forward scan continues past a corrupt table block, so that repair can find out which rows
 * are missing. These scans block on the disk, so only the scan thread runs them.
 */
import type { RocksDatabase } from '@harperfast/rocksdb-js';
import type { StoreRow } from '../../ports/store.js';

/** Maximum length of a range bound in the RocksDB binding. */
const BOUND_BYTES_MAX = 2_000;
/**
 * Key bytes, after the prefix shared by its bounds, used in the binary search for the end of a corrupt block.
 */
const SEARCHED_BYTES = 32;
const DAMAGED = Buffer.alloc(0);

export class RocksScan {
  readonly #db: RocksDatabase;
  readonly #to: Buffer;
  #hasRead = false;
  /** Lower bound of the rows still to return. */
  #from: Buffer;
  #rows: Iterator<unknown>;
  /** Whether the binding enforces the exact bounds, so that keys need no comparison here. */
  #areBoundsExact: boolean;

  /**
   * Scans a snapshot taken now. Rows after a corrupt block come from a new snapshot, taken when the block is reached.
   */
  constructor(db: RocksDatabase, from: Buffer, to: Buffer) {
    this.#db = db;
    this.#from = from;
    this.#to = to;
    this.#rows = this.#rowsFrom(from);
    this.#areBoundsExact = from.length <= BOUND_BYTES_MAX && to.length <= BOUND_BYTES_MAX;
  }

  /**
   * Returns the next row, if any. A corrupt block yields one row with an empty value. Other RocksDB errors are thrown.
   */
  take(): StoreRow | undefined {
    for (let row = this.#next(); row !== undefined; row = this.#next()) {
      if (this.#areBoundsExact || row.value === DAMAGED) return row;
      if (row.key.compare(this.#to) >= 0) break;
      if (this.#from.compare(row.key) <= 0) return row;
    }
    return undefined;
  }

  close(): void {
    this.#rows.return?.();
  }

  #next(): StoreRow | undefined {
    try {
      const { done, value } = this.#rows.next();
      if (done === true) return undefined;
      const row = value as StoreRow;
      if (this.#areBoundsExact || row.key.compare(this.#from) >= 0) {
        this.#hasRead = true;
        this.#from = row.key;
      }
      return row;
    } catch (error) {
      if (!isCorruption(error)) throw error;
      const key = this.#markerKey();
      this.#areBoundsExact = false;
      this.#from = this.#firstReadableAfter(this.#from);
      // If the range ends in the block, a seek to its end would fail again.
      this.#rows = this.#from.compare(this.#to) < 0 ? this.#rowsFrom(this.#from) : [].values();
      return { key, value: DAMAGED };
    }
  }

  /**
   * An overlay may have the lower bound's key, and would replace a marker with that key. After a row, it replaces that
   * row instead.
   */
  #markerKey(): Buffer {
    if (this.#hasRead) return this.#from;
    const successor = Buffer.concat([this.#from, Buffer.of(0)]);
    return successor.compare(this.#to) < 0 ? successor : this.#from;
  }

  /**
   * Binary-searches for the first key after `damaged` at which a seek no longer hits the corrupt block. Returns the
   * upper bound if there is none.
   */
  #firstReadableAfter(damaged: Buffer): Buffer {
    const above = this.#readableNear(damaged);
    let shared = 0;
    while (shared < above.length && damaged[shared] === above[shared]) shared++;
    const bytes = shared + SEARCHED_BYTES;
    let below = numberOf(damaged, bytes);
    let readable = numberOf(above, bytes);
    while (readable - below > 1n) {
      const middle = (below + readable) / 2n;
      if (this.#isReadable(keyOf(middle, bytes))) readable = middle;
      else below = middle;
    }
    const found = keyOf(readable, bytes);
    return found.compare(above) < 0 && this.#isReadable(found) ? found : above;
  }

  /**
   * Tries ever shorter prefixes of `damaged`, so that the search stays near it, even among keys with a long common prefix
   * or before another corrupt block.
   */
  #readableNear(damaged: Buffer): Buffer {
    for (let bytes = Math.min(damaged.length, BOUND_BYTES_MAX); bytes > 0; bytes--) {
      if (damaged[bytes - 1] === 0xff) continue;
      const above = keyOf(numberOf(damaged, bytes) + 1n, bytes);
      if (above.compare(this.#to) >= 0) break;
      if (this.#isReadable(above)) return above;
    }
    return this.#to;
  }

  #isReadable(from: Buffer): boolean {
    const rows = this.#rowsFrom(from);
    try {
      // A bound that is too long for the binding is truncated, so the seek may land before it.
      let step = rows.next();
      while (step.done !== true && from.compare((step.value as StoreRow).key) > 0) step = rows.next();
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

export class RocksReverseScan {
  readonly #from: Buffer;
  readonly #to: Buffer;
  readonly #rows: Iterator<unknown>;

  /** Scans a snapshot taken now. */
  constructor(db: RocksDatabase, from: Buffer, to: Buffer) {
    this.#from = from;
    this.#to = to;
    const bounds = { start: boundAbove(to), end: from.subarray(0, BOUND_BYTES_MAX) };
    this.#rows = db
      .getRange({ ...bounds, reverse: true, exclusiveStart: false, inclusiveEnd: false })
      [Symbol.iterator]();
  }

  /** Returns the next row, if any. Throws on any RocksDB error, including corruption. */
  take(): StoreRow | undefined {
    for (let step = this.#rows.next(); step.done !== true; step = this.#rows.next()) {
      const row = step.value as StoreRow;
      if (this.#from.compare(row.key) <= 0 && this.#to.compare(row.key) > 0) return row;
    }
    return undefined;
  }

  close(): void {
    this.#rows.return?.();
  }
}

/** Returns an upper bound that is at least `to` and short enough for the binding. */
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
