/**
 * HOT PATH (`write`). A store wrapper that detects corruption by appending a checksum to each value. RocksDB verifies
 * its own tables and log, but value files have no other protection.
 *
 * ```
 *   +--------------------+-------------+
 *   | value              | crc32 u32   |   over the key and the value, little-endian
 *   +--------------------+-------------+
 * ```
 *
 * The meta row `checksums`, written before any other row, marks a data directory as checksummed. Directories created by
 * older versions lack it and keep running without checksums.
 */
import { crc32 } from 'node:zlib';
import { partOf } from '../../bytes/short-bytes.js';
import { writeU32 } from '../../bytes/words.js';
import {
  type DiskSpace,
  GAP,
  type Store,
  StoreError,
  type StoreRow,
  type StoreScan,
  type StoreWrite,
} from '../../ports/store.js';
import { STORAGE_KIND, storageKey } from './layout.js';

const CRC_BYTES = 4;
/** Minimum size of the batch buffer, and the largest size kept for reuse. */
const MEMORY_BYTES_MIN = 64 * 1024;
const MEMORY_BYTES_KEPT = 8 * 1024 * 1024;
const MARKER_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'checksums');
const MARKER = Buffer.from([1]);
const FIRST_KEY = Buffer.alloc(1, 0);
const LAST_KEY = Buffer.alloc(1, 0xff);
const DAMAGED = Buffer.alloc(0);
const NO_BYTES = Buffer.alloc(0);

/** Wraps `inner` with checksums, unless it already has rows without them. Rejects with `StoreError`. */
export async function withChecksums(inner: Store): Promise<Store> {
  return (await isChecksummed(inner)) ? new ChecksummedStore(inner) : inner;
}

/**
 * Returns whether the rows of `inner` have checksums, enabling them if the store is empty. Rejects with `StoreError`.
 */
export async function isChecksummed(inner: Store): Promise<boolean> {
  if ((await read(inner, MARKER_KEY)) !== undefined) return true;
  if (!(await isEmpty(inner))) return false;
  await writeMarker(inner);
  return true;
}

class ChecksummedStore implements Store {
  readonly diskSpace: DiskSpace;
  readonly #inner: Store;
  #memory = NO_BYTES;

  constructor(inner: Store) {
    this.#inner = inner;
    this.diskSpace = inner.diskSpace;
  }

  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    this.#inner.get(key, (error, stored) => {
      if (error !== undefined || stored === undefined) return done(error, stored);
      const value = verify(key, stored);
      return value === undefined ? done(damagedError(key), undefined) : done(undefined, value);
    });
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    const memory = this.#memoryFor(writes);
    let used = 0;
    const rows: StoreWrite[] = [];
    for (const { key, value } of writes) {
      if (value === undefined) {
        rows.push({ key, value });
        continue;
      }
      const from = used;
      memory.set(value, from);
      writeU32(memory, from + value.length, crcOf(key, value));
      used += value.length + CRC_BYTES;
      rows.push({ key, value: partOf(memory, from, used) });
    }
    this.#inner.write(rows, sync, done);
  }

  /**
   * Returns a buffer for the values and checksums. It can be reused, because the inner store copies them synchronously.
   */
  #memoryFor(writes: readonly StoreWrite[]): Buffer {
    let bytes = 0;
    for (const { value } of writes) if (value !== undefined) bytes += value.length + CRC_BYTES;
    if (bytes <= this.#memory.length) return this.#memory;
    if (bytes > MEMORY_BYTES_KEPT) return Buffer.allocUnsafeSlow(bytes);
    this.#memory = Buffer.allocUnsafeSlow(Math.max(MEMORY_BYTES_MIN, 2 ** Math.ceil(Math.log2(bytes))));
    return this.#memory;
  }

  scan(from: Buffer, to: Buffer, isReverse?: boolean): StoreScan {
    const scan = this.#inner.scan(from, to, isReverse);
    return {
      next: async (count, bytesMax) => {
        const rows: StoreRow[] = await scan.next(count, bytesMax);
        return rows.map(({ key, value }) => ({ key, value: value === GAP ? GAP : (verify(key, value) ?? DAMAGED) }));
      },
      close: () => scan.close(),
    };
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}

/** Whether a raw value from the inner store has a valid checksum. */
export function hasChecksum(key: Buffer, stored: Buffer): boolean {
  return verify(key, stored) !== undefined;
}

/** Returns the value without its checksum, or undefined on a mismatch. */
function verify(key: Buffer, stored: Buffer): Buffer | undefined {
  const length = stored.length - CRC_BYTES;
  if (length < 0) return undefined;
  const value = partOf(stored, 0, length);
  return crcOf(key, value) === stored.readUInt32LE(length) ? value : undefined;
}

function crcOf(key: Buffer, value: Buffer): number {
  return crc32(value, crc32(key));
}

function damagedError(key: Buffer): StoreError {
  return new StoreError(`Corruption: the row ${key.toString('hex')} has a wrong checksum`, { isCorruption: true });
}

function read(store: Store, key: Buffer): Promise<Buffer | undefined> {
  return new Promise((resolve, reject) => {
    store.get(key, (error, value) => (error === undefined ? resolve(value) : reject(error)));
  });
}

function writeMarker(store: Store): Promise<void> {
  return new Promise((resolve, reject) => {
    const writes = [{ key: MARKER_KEY, value: MARKER }];
    store.write(writes, true, (error) => (error === undefined ? resolve() : reject(error)));
  });
}

async function isEmpty(store: Store): Promise<boolean> {
  const scan = store.scan(FIRST_KEY, LAST_KEY);
  try {
    return (await scan.next(1)).length === 0;
  } finally {
    await scan.close();
  }
}
