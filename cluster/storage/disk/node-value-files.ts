/**
 * HOT PATH (`append`, `read`). Batches that have long values, in files of their own.
 *
 * ```
 *   file     000000000017.values | row | row | ...         the next file has the next number; a start begins a new one
 *   row      | length of the value u32 | length of the key u32 | rows of the batch behind it u32 | check of the key u32 | check u32 |
 *            | storage key | value |                       little-endian; a deletion has the length 0xffffffff and no value
 * ```
 *
 * `check` is the CRC-32 of what stands before it: with it the next row can be found. The values have checksums in themselves
 * (`checksummed-store.ts`).
 */
import { stat } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { StoreError, type StoreWrite } from '../../ports/store.js';
import { type Appended, AppendedFile, AppendedFiles, Lot, storeError } from './node-appended-files.js';
import { OpenFiles } from './node-open-files.js';
import type { ValuePlace } from './value-place.js';

const KEY_LENGTH_OFFSET = 4;
const BEHIND_OFFSET = 8;
const KEY_CHECK_OFFSET = 12;
const CHECK_OFFSET = 16;
const HEADER_BYTES = 20;
const DELETED = 0xffff_ffff;
const FILE_BYTES = 64 * 1024 * 1024;
const OPEN_MAX = 256;
/** One that nobody writes to any more need not be full to be looked through for room. */
const LONG_FILE_BYTES = 4 * 1024 * 1024;
/** What is read at once in search of rows, and how much of it where the last value was longer than the third figure. */
export const WINDOW_BYTES = 256 * 1024;
const NARROW_WINDOW_BYTES = 4 * 1024;
const WIDE_VALUE_BYTES = 32 * 1024;

export class ValueFile extends AppendedFile {
  /** It has rows that can't be found: it stays. */
  isDamaged = false;
}

/** A row that was found in a file. */
export interface FoundRow {
  readonly key: Buffer;
  /** Undefined: the key was deleted. */
  readonly place: ValuePlace | undefined;
  /** How many rows of its batch follow. */
  readonly behind: number;
  /** As far as it was read. */
  readonly value: Buffer;
}

/** Where a batch is, and its values are, in its lot. */
interface AppendedBatch {
  readonly offsets: readonly number[];
  readonly begin: number;
  readonly end: number;
}

class ValueLot extends Lot<ValueFile> {
  /** Gives where the value begins. */
  add(key: Buffer, value: Buffer | undefined, behind: number): number {
    const at = this.take(HEADER_BYTES + key.length + (value?.length ?? 0));
    const { bytes } = this;
    bytes.writeUInt32LE(value?.length ?? DELETED, at);
    bytes.writeUInt32LE(key.length, at + KEY_LENGTH_OFFSET);
    bytes.writeUInt32LE(behind, at + BEHIND_OFFSET);
    bytes.writeUInt32LE(crc32(key), at + KEY_CHECK_OFFSET);
    bytes.writeUInt32LE(crc32(bytes.subarray(at, at + CHECK_OFFSET)), at + CHECK_OFFSET);
    const valueAt = at + HEADER_BYTES + key.length;
    bytes.set(key, at + HEADER_BYTES);
    if (value !== undefined) bytes.set(value, valueAt);
    return valueAt;
  }
}

export class ValueFiles {
  readonly #files: AppendedFiles<ValueFile, ValueLot>;
  readonly #byNumber = new Map<number, ValueFile>();
  readonly #open: OpenFiles;

  /**
   * Makes the folder if it is not there. New files have higher numbers than `after`. One with `fileBytes` in it is followed by another.
   * `openMax`: how many stay open. Throws StoreError.
   */
  constructor(folder: string, after: number, fileBytes = FILE_BYTES, openMax = OPEN_MAX) {
    this.#open = new OpenFiles((file) => this.#files.isOpen(file), openMax);
    const kind = {
      extension: '.values',
      fileBytes,
      makeLot: () => new ValueLot(),
      makeFile: (number: number, path: string, handle: number | undefined) => {
        const file = new ValueFile(number, path, handle);
        this.#byNumber.set(number, file);
        if (handle !== undefined) this.#open.use(file);
        return file;
      },
    };
    this.#files = new AppendedFiles(folder, kind, after);
  }

  /** What the disk has of it. Rejects with `StoreError`. */
  async sizeOf({ path }: ValueFile): Promise<number> {
    try {
      return (await stat(path)).size;
    } catch (error) {
      throw storeError(error);
    }
  }

  /** In the order of their numbers. */
  get all(): readonly ValueFile[] {
    return this.#files.all;
  }

  /** The number of the newest file that there was. */
  get newestNumber(): number {
    return this.#files.newestNumber;
  }

  /**
   * Writes a batch behind all others; it is copied. `done` hears where its lot begins. `sync`: it, and all before it, are to survive a
   * loss of power.
   */
  append(writes: readonly StoreWrite[], sync: boolean, done: Appended<ValueFile>): AppendedBatch {
    const { lot } = this.#files;
    const begin = lot.length;
    let behind = writes.length;
    const offsets = writes.map(({ key, value }) => lot.add(key, value, --behind));
    const end = lot.length;
    this.#files.wait(sync, done);
    return { offsets, begin, end };
  }

  /** Makes all that was appended safe from a loss of power. */
  sync(done: (error: StoreError | undefined) => void): void {
    this.#files.wait(true, done);
  }

  /** As `sync`, but what is appended meanwhile does not wait for it. */
  syncBehind(done: (error: StoreError | undefined) => void): void {
    this.#files.syncBehind(done);
  }

  /** Reads a value; the buffer belongs to the caller. */
  read(place: ValuePlace, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    const file = this.#byNumber.get(place.file);
    if (file === undefined) {
      queueMicrotask(() => done(missingError(place), undefined));
      return;
    }
    const value = Buffer.allocUnsafeSlow(place.length);
    this.#open.read(file, value, place.at, (error, bytesRead) => {
      if (error !== undefined) done(error, undefined);
      else if (bytesRead < value.length) done(cutError(file), undefined);
      else done(undefined, value);
    });
  }

  /** As `read`. Rejects with `StoreError`. */
  readWhole(place: ValuePlace): Promise<Buffer> {
    return this.load(place, Buffer.allocUnsafeSlow(place.length));
  }

  /** Reads a value into `memory`, which has room for it. Rejects with `StoreError`. */
  async load(place: ValuePlace, memory: Buffer): Promise<Buffer> {
    const file = this.#byNumber.get(place.file);
    if (file === undefined) throw missingError(place);
    const value = memory.subarray(0, place.length);
    if ((await this.#fill(file, value, place.at)) < value.length) throw cutError(file);
    return value;
  }

  /**
   * The rows of a file from this byte on, as many at once as fit into `windowBytes`, whose memory is used again for the next. What a
   * file ends with and is not whole is no row. Where one can't be read, none behind it is found, and the file is damaged. Rejects with `StoreError`.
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
      const isWide = (rows.at(-1)?.place?.length ?? 0) > WIDE_VALUE_BYTES;
      wanted = isWide ? Math.max(needed, Math.min(NARROW_WINDOW_BYTES, window.length)) : window.length;
    }
  }

  /** Takes a file away that nobody needs. Rejects where that fails: it can be tried again. */
  async remove(file: ValueFile): Promise<void> {
    this.#open.forget(file);
    await this.#files.remove(file);
    this.#byNumber.delete(file.number);
  }

  /** Whether something may still be appended to it. */
  isOpen(file: ValueFile): boolean {
    return this.#files.isOpen(file);
  }

  /** Whether the open file has much in it, though it is not full. */
  get isOpenLong(): boolean {
    const last = this.all.at(-1);
    return last !== undefined && this.isOpen(last) && last.bytes >= LONG_FILE_BYTES;
  }

  /** What is written from now on begins a new file. Not while something is being written. */
  beginAnew(): void {
    this.#files.beginAnew();
  }

  /** Takes nothing more, and waits for what is being written. */
  end(): Promise<void> {
    return this.#files.end();
  }

  /** After `end`, and when nobody reads any more. */
  close(): void {
    this.#files.close();
  }

  #fill(file: ValueFile, bytes: Buffer, at: number): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#open.read(file, bytes, at, (error, length) => (error === undefined ? resolve(length) : reject(error)));
    });
  }
}

function missingError({ file }: ValuePlace): StoreError {
  return new StoreError(`Corruption: the value file with the number ${file} is missing`);
}

function cutError({ path }: ValueFile): StoreError {
  return new StoreError(`Corruption: ${path} ends within a value`);
}

/**
 * The rows whose headers and keys are in `bytes`, which stand at `at` in a file of `size` bytes: where the next one begins, and how many
 * bytes of it there have to be.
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
    const place = length === DELETED ? undefined : { file: file.number, at: at + valueAt, length };
    rows.push({ key, place, behind: bytes.readUInt32LE(next + BEHIND_OFFSET), value: bytes.subarray(valueAt, end) });
    next = end;
    needed = HEADER_BYTES;
  }
  return { rows, next, needed };
}
