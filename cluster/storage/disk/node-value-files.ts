/**
 * HOT PATH (`append`, `read`). Append-only files for write batches that contain large values.
 *
 * ```
 *   file     000000000017.values | row | row | ...         numbered consecutively; each startup begins a new file
 *   row      | value length u32 | key length u32 | remaining rows in the batch u32 | key CRC u32 | check u32 |
 *            | storage key | value |                       little-endian; a deletion has length 0xffffffff and no value
 * ```
 *
 * `check` is the CRC-32 of the preceding header fields, which locate the next row. Values carry their own checksums
 * (`checksummed-store.ts`).
 */
import { stat } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { StoreError, type StoreWrite } from '../../ports/store.js';
import { AppendBuffer, type Appended, AppendedFile, AppendedFiles, storeError } from './node-appended-files.js';
import { OpenFiles } from './node-open-files.js';
import type { ValueLocation } from './value-location.js';

const KEY_LENGTH_OFFSET = 4;
const REMAINING_OFFSET = 8;
const KEY_CHECK_OFFSET = 12;
const CHECK_OFFSET = 16;
const HEADER_BYTES = 20;
const DELETED = 0xffff_ffff;
const FILE_BYTES = 64 * 1024 * 1024;
const OPEN_MAX = 256;
/** An idle file of at least this size is rotated before it is full, so that it can be garbage collected. */
const LARGE_FILE_BYTES = 4 * 1024 * 1024;
/** Read size for scanning a file. The narrow size is used after a wide value. */
export const WINDOW_BYTES = 256 * 1024;
const NARROW_WINDOW_BYTES = 4 * 1024;
/** Values above this share of the read window are wide. They are skipped, at the cost of one read for each. */
const WIDE_VALUE_SHARE = 1 / 8;

export class ValueFile extends AppendedFile {
  /** True if corruption makes some rows impossible to locate. Such a file is never deleted. */
  isDamaged = false;
}

/** A row that was found in a file. */
export interface FoundRow {
  readonly key: Buffer;
  /** Undefined for a deletion. */
  readonly location: ValueLocation | undefined;
  /** How many rows of its batch follow. */
  readonly remaining: number;
  /** The part of the value that lies within the read window. */
  readonly value: Buffer;
}

/** Offsets of a batch and its values within the append buffer. */
interface AppendedBatch {
  readonly offsets: readonly number[];
  readonly begin: number;
  readonly end: number;
}

class ValueBuffer extends AppendBuffer<ValueFile> {
  /** Returns the offset of the value. */
  add(key: Buffer, value: Buffer | undefined, remaining: number): number {
    const at = this.reserve(HEADER_BYTES + key.length + (value?.length ?? 0));
    const { bytes } = this;
    bytes.writeUInt32LE(value?.length ?? DELETED, at);
    bytes.writeUInt32LE(key.length, at + KEY_LENGTH_OFFSET);
    bytes.writeUInt32LE(remaining, at + REMAINING_OFFSET);
    bytes.writeUInt32LE(crc32(key), at + KEY_CHECK_OFFSET);
    bytes.writeUInt32LE(crc32(bytes.subarray(at, at + CHECK_OFFSET)), at + CHECK_OFFSET);
    const valueAt = at + HEADER_BYTES + key.length;
    bytes.set(key, at + HEADER_BYTES);
    if (value !== undefined) bytes.set(value, valueAt);
    return valueAt;
  }
}

export class ValueFiles {
  readonly #files: AppendedFiles<ValueFile, ValueBuffer>;
  readonly #byNumber = new Map<number, ValueFile>();
  readonly #open: OpenFiles;

  /**
   * Creates the directory if needed. New files are numbered above `after` and rotated at `fileBytes`. At most `openMax`
   * stay open. Throws StoreError.
   */
  constructor(dir: string, after: number, fileBytes = FILE_BYTES, openMax = OPEN_MAX) {
    this.#open = new OpenFiles((file) => this.#files.isOpen(file), openMax);
    const kind = {
      extension: '.values',
      fileBytes,
      makeBuffer: () => new ValueBuffer(),
      makeFile: (number: number, path: string, handle: number | undefined) => {
        const file = new ValueFile(number, path, handle);
        this.#byNumber.set(number, file);
        if (handle !== undefined) this.#open.use(file);
        return file;
      },
    };
    this.#files = new AppendedFiles(dir, kind, after);
  }

  /** Returns the file's size on disk. Rejects with `StoreError`. */
  async sizeOf({ path }: ValueFile): Promise<number> {
    try {
      return (await stat(path)).size;
    } catch (error) {
      throw storeError(error);
    }
  }

  /** Sorted by file number. */
  get all(): readonly ValueFile[] {
    return this.#files.all;
  }

  /** The highest file number used so far. */
  get newestNumber(): number {
    return this.#files.newestNumber;
  }

  /**
   * Copies and appends a batch. The returned offsets are relative to the file offset passed to `done`. With `sync`,
   * this and all earlier batches are made durable.
   */
  append(writes: readonly StoreWrite[], sync: boolean, done: Appended<ValueFile>): AppendedBatch {
    const { buffer } = this.#files;
    const begin = buffer.length;
    let remaining = writes.length;
    const offsets = writes.map(({ key, value }) => buffer.add(key, value, --remaining));
    const end = buffer.length;
    this.#files.wait(sync, done);
    return { offsets, begin, end };
  }

  /** Syncs everything appended so far. */
  sync(done: (error: StoreError | undefined) => void): void {
    this.#files.wait(true, done);
  }

  /** Like `sync`, without blocking later appends. */
  syncInBackground(done: (error: StoreError | undefined) => void): void {
    this.#files.syncInBackground(done);
  }

  /** Reads a value; the buffer belongs to the caller. */
  read(location: ValueLocation, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    const file = this.#byNumber.get(location.file);
    if (file === undefined) {
      queueMicrotask(() => done(missingError(location), undefined));
      return;
    }
    const value = Buffer.allocUnsafeSlow(location.length);
    this.#open.read(file, value, location.at, (error, bytesRead) => {
      if (error !== undefined) done(error, undefined);
      else if (bytesRead < value.length) done(truncatedError(file), undefined);
      else done(undefined, value);
    });
  }

  /** As `read`. Rejects with `StoreError`. */
  readAsync(location: ValueLocation): Promise<Buffer> {
    return this.load(location, Buffer.allocUnsafeSlow(location.length));
  }

  /** Reads a value into `memory`, which must be large enough. Rejects with `StoreError`. */
  async load(location: ValueLocation, memory: Buffer): Promise<Buffer> {
    const file = this.#byNumber.get(location.file);
    if (file === undefined) throw missingError(location);
    const value = memory.subarray(0, location.length);
    if ((await this.#fill(file, value, location.at)) < value.length) throw truncatedError(file);
    return value;
  }

  /**
   * Yields a file's rows from offset `from`, one read window at a time. The window's memory is reused. A truncated last
   * row is ignored; a corrupt row ends the scan and marks the file as damaged. Rejects with `StoreError`.
   */
  async *rows(file: ValueFile, from: number, windowBytes = Number.POSITIVE_INFINITY): AsyncGenerator<FoundRow[]> {
    const size = await this.sizeOf(file);
    let window = Buffer.allocUnsafeSlow(Math.min(windowBytes, Math.max(size - from, HEADER_BYTES)));
    let wanted = window.length;
    let at = from;
    while (at < size) {
      const length = await this.#fill(file, window.subarray(0, wanted), at);
      if (length === 0) return;
      const { rows, next, needed } = rowsIn(window.subarray(0, length), { file, at, size });
      if (rows.length > 0) yield rows;
      at += next;
      if (file.isDamaged || at + needed > size) return;
      if (needed > window.length) window = Buffer.allocUnsafeSlow(needed);
      const isWide = (rows.at(-1)?.location?.length ?? 0) > windowBytes * WIDE_VALUE_SHARE;
      wanted = isWide ? Math.max(needed, Math.min(NARROW_WINDOW_BYTES, window.length)) : window.length;
    }
  }

  /** Deletes an obsolete file. Rejects on failure, and may be retried. */
  async remove(file: ValueFile): Promise<void> {
    this.#open.untrack(file);
    await this.#files.remove(file);
    this.#byNumber.delete(file.number);
  }

  /** Whether the file may still be appended to. */
  isOpen(file: ValueFile): boolean {
    return this.#files.isOpen(file);
  }

  /** Whether the file being appended to has reached `LARGE_FILE_BYTES`. */
  get isOpenFileLarge(): boolean {
    const last = this.all.at(-1);
    return last !== undefined && this.isOpen(last) && last.bytes >= LARGE_FILE_BYTES;
  }

  /** Makes the next write start a new file. Does nothing while a write is in flight. */
  rotate(): void {
    this.#files.rotate();
  }

  /** Rejects further appends and waits for those in flight. */
  end(): Promise<void> {
    return this.#files.end();
  }

  /** Call after `end`, once all reads have finished. */
  close(): void {
    this.#files.close();
  }

  #fill(file: ValueFile, bytes: Buffer, at: number): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#open.read(file, bytes, at, (error, length) => (error === undefined ? resolve(length) : reject(error)));
    });
  }
}

function missingError({ file }: ValueLocation): StoreError {
  return new StoreError(`Corruption: the value file with the number ${file} is missing`, { isCorruption: true });
}

function truncatedError({ path }: ValueFile): StoreError {
  return new StoreError(`Corruption: ${path} ends in the middle of a value`, { isCorruption: true });
}

/**
 * Parses the rows whose header and key are in `bytes`, read at offset `at` of a file of `size` bytes. Also returns the
 * offset of the next row and the bytes needed to parse it.
 */
function rowsIn(
  bytes: Buffer,
  { file, at, size }: { file: ValueFile; at: number; size: number },
): { rows: FoundRow[]; next: number; needed: number } {
  const rows: FoundRow[] = [];
  let next = 0;
  let needed = HEADER_BYTES;
  while (next + HEADER_BYTES <= bytes.length) {
    const check = bytes.readUInt32LE(next + CHECK_OFFSET);
    file.isDamaged = crc32(bytes.subarray(next, next + CHECK_OFFSET)) !== check;
    if (file.isDamaged) break;
    const valueAt = next + HEADER_BYTES + bytes.readUInt32LE(next + KEY_LENGTH_OFFSET);
    needed = valueAt - next;
    if (valueAt > bytes.length) break;
    const key = bytes.subarray(next + HEADER_BYTES, valueAt);
    file.isDamaged = crc32(key) !== bytes.readUInt32LE(next + KEY_CHECK_OFFSET);
    if (file.isDamaged) break;
    const length = bytes.readUInt32LE(next);
    const end = valueAt + (length === DELETED ? 0 : length);
    needed = end - next;
    if (at + end > size) break;
    const location = length === DELETED ? undefined : { file: file.number, at: at + valueAt, length };
    rows.push({
      key,
      location,
      remaining: bytes.readUInt32LE(next + REMAINING_OFFSET),
      value: bytes.subarray(valueAt, end),
    });
    next = end;
    needed = HEADER_BYTES;
  }
  return { rows, next, needed };
}
