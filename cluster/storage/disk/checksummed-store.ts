/**
 * HOT PATH (`write`). A store that never gives a value that was not written: each value carries a checksum of its own. RocksDB
 * checks its tables and its log by itself; value files have no other.
 *
 * ```
 *   +--------------------+-------------+
 *   | value              | crc32 u32   |   over the key and the value, little-endian
 *   +--------------------+-------------+
 * ```
 *
 * Whether the rows of a folder have checksums is said by a row of kind meta, `checksums`, which is written before any other.
 * Folders of earlier versions lack it and go on without.
 */
import { crc32 } from 'node:zlib';
import { partOf } from '../../bytes/short-bytes.js';
import { writeU32 } from '../../bytes/words.js';
import {
  type Room,
  type Store,
  StoreError,
  type StoreRow,
  type StoreScan,
  type StoreWrite,
} from '../../ports/store.js';
import { STORAGE_KIND, storageKey } from './layout.js';

const CRC_BYTES = 4;
/** Memory for one batch; that of a batch which needs more than the second figure is not kept. */
const MEMORY_BYTES_MIN = 64 * 1024;
const MEMORY_BYTES_KEPT = 8 * 1024 * 1024;
const MARK_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'checksums');
const MARK = Buffer.from([1]);
const FIRST_KEY = Buffer.alloc(1, 0);
const LAST_KEY = Buffer.alloc(1, 0xff);
const DAMAGED = Buffer.alloc(0);
const NO_BYTES = Buffer.alloc(0);

/** `inner` with checksums, or as it is where it has rows without. Rejects with `StoreError`. */
export async function withChecksums(inner: Store): Promise<Store> {
  return (await isChecksummed(inner)) ? new ChecksummedStore(inner) : inner;
}

/** Whether the rows of `inner` have checksums; from now on they do if there are none yet. Rejects with `StoreError`. */
export async function isChecksummed(inner: Store): Promise<boolean> {
  if ((await read(inner, MARK_KEY)) !== undefined) return true;
  if (!(await isEmpty(inner))) return false;
  await mark(inner);
  return true;
}

class ChecksummedStore implements Store {
  readonly room: Room;
  readonly #inner: Store;
  #memory = NO_BYTES;

  constructor(inner: Store) {
    this.#inner = inner;
    this.room = inner.room;
  }

  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    this.#inner.get(key, (error, stored) => {
      if (error !== undefined || stored === undefined) return done(error, stored);
      const value = checked(key, stored);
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

  /** Memory for the values with their checksums: the store behind copies them within its call, so it may be the same each time. */
  #memoryFor(writes: readonly StoreWrite[]): Buffer {
    let bytes = 0;
    for (const { value } of writes) if (value !== undefined) bytes += value.length + CRC_BYTES;
    if (bytes <= this.#memory.length) return this.#memory;
    if (bytes > MEMORY_BYTES_KEPT) return Buffer.allocUnsafeSlow(bytes);
    this.#memory = Buffer.allocUnsafeSlow(Math.max(MEMORY_BYTES_MIN, 2 ** Math.ceil(Math.log2(bytes))));
    return this.#memory;
  }

  scan(from: Buffer, to: Buffer, isBack?: boolean): StoreScan {
    const scan = this.#inner.scan(from, to, isBack);
    return {
      next: async (count) => {
        const rows: StoreRow[] = await scan.next(count);
        return rows.map(({ key, value }) => ({ key, value: checked(key, value) ?? DAMAGED }));
      },
      close: () => scan.close(),
    };
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}

/** Whether a value, as the store behind was given it, has the checksum that it should. */
export function hasChecksum(key: Buffer, stored: Buffer): boolean {
  return checked(key, stored) !== undefined;
}

/** The value without its checksum, or undefined where that is not its checksum. */
function checked(key: Buffer, stored: Buffer): Buffer | undefined {
  const length = stored.length - CRC_BYTES;
  if (length < 0) return undefined;
  const value = stored.subarray(0, length);
  return crcOf(key, value) === stored.readUInt32LE(length) ? value : undefined;
}

function crcOf(key: Buffer, value: Buffer): number {
  return crc32(value, crc32(key));
}

function damagedError(key: Buffer): StoreError {
  return new StoreError(`Corruption: the row ${key.toString('hex')} has a wrong checksum`);
}

function read(store: Store, key: Buffer): Promise<Buffer | undefined> {
  return new Promise((resolve, reject) => {
    store.get(key, (error, value) => (error === undefined ? resolve(value) : reject(error)));
  });
}

function mark(store: Store): Promise<void> {
  return new Promise((resolve, reject) => {
    const writes = [{ key: MARK_KEY, value: MARK }];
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
