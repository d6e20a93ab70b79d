/**
 * HOT PATH (`append`). Stores journal rows in append-only files, each deleted once all its rows are obsolete. RocksDB
 * would write each row three times, and sort and compress data that is never looked up.
 *
 * ```
 *   file     000000000017.journal | row | row | ...        the next file has the next number; a start begins a new one
 *   row      | length of the value u32 | storage key 9 | check u32 | value |       little-endian
 * ```
 *
 * `check` is the CRC-32 of the preceding header fields. Reading a file stops at a CRC mismatch or a truncated row.
 */
import { readdirSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { copyBytes, partOf } from '../../bytes/short-bytes.js';
import { writeU32 } from '../../bytes/words.js';
import type { Log } from '../../ports/log.js';
import { StoreError, type StoreRow } from '../../ports/store.js';
import { InlineWriteLimiter } from './inline-write-limiter.js';
import { JOURNAL_KEY_BYTES, journalRowKey, journalRowNumber } from './layout.js';
import { AppendBuffer, AppendedFile, AppendedFiles, reasonOf } from './node-appended-files.js';

const CHECKED_BYTES = 4 + JOURNAL_KEY_BYTES;
const HEADER_BYTES = CHECKED_BYTES + 4;
const FILE_BYTES = 32 * 1024 * 1024;
const EXTENSION = '.journal';
/** Number of newest files to read ahead at startup. They usually hold the entire live journal. */
const FILES_AHEAD = 4;
const NO_BYTES = Buffer.alloc(0);
const UNKNOWN = Number.POSITIVE_INFINITY;

type Done = (error: StoreError | undefined) => void;

/** A file number and a row number. */
interface RowPosition {
  readonly file: number;
  readonly row: number;
}

class JournalFile extends AppendedFile {
  /** Highest row number in the file, or 0 if it is empty. */
  lastRow = this.handle === undefined ? UNKNOWN : 0;
}

class JournalBuffer extends AppendBuffer<JournalFile> {
  firstRow = 0;
  lastRow = 0;

  add(key: Buffer, value: Buffer): void {
    const at = this.reserve(HEADER_BYTES + value.length);
    const { bytes } = this;
    writeU32(bytes, at, value.length);
    copyBytes(key, 0, key.length, bytes, at + 4);
    writeU32(bytes, at + CHECKED_BYTES, crc32(partOf(bytes, at, at + CHECKED_BYTES)));
    bytes.set(value, at + HEADER_BYTES);
    this.lastRow = journalRowNumber(key);
    if (at === 0) this.firstRow = this.lastRow;
  }
}

/** Read-ahead file contents, by path. A promise resolves to undefined if its read failed. */
export type FilesAhead = Map<string, Promise<Buffer | undefined>>;

/** Starts reading the newest journal files speculatively, to overlap with other startup work. */
export function readJournalAhead(dir: string): FilesAhead {
  const ahead: FilesAhead = new Map();
  let before: Promise<unknown> = Promise.resolve();
  for (const name of journalNames(dir).slice(-FILES_AHEAD)) {
    const path = join(dir, name);
    const reading = before.then(() => readWholeFile(path)).catch(() => undefined);
    ahead.set(path, reading);
    before = reading;
  }
  return ahead;
}

/** Returns the file names, oldest first. */
function journalNames(dir: string): string[] {
  try {
    return readdirSync(dir)
      .filter((name) => name.endsWith(EXTENSION))
      .sort();
  } catch {
    // The directory does not exist yet.
    return [];
  }
}

export class JournalFiles {
  readonly #dir: string;
  readonly #flushOthers: () => Promise<void>;
  readonly #log: Log;
  readonly #files: AppendedFiles<JournalFile, JournalBuffer>;
  #trimmedTo: RowPosition;
  #sweeping: Promise<void> | undefined;
  #ahead: FilesAhead;

  /**
   * Creates the directory if needed. Rows up to `trimmedTo` are obsolete. Before files are deleted, `flushOthers` must
   * make the rows that replaced them safe from power failure and from corruption of the store's log. `ahead` comes from
   * `readJournalAhead`. Throws StoreError.
   */
  constructor(
    dir: string,
    trimmedTo: RowPosition,
    flushOthers: () => Promise<void>,
    log: Log,
    ahead: FilesAhead = new Map(),
  ) {
    this.#ahead = ahead;
    this.#dir = dir;
    this.#log = log;
    this.#trimmedTo = trimmedTo;
    this.#flushOthers = flushOthers;
    const kind = {
      extension: EXTENSION,
      fileBytes: FILE_BYTES,
      inlineLimiter: new InlineWriteLimiter(),
      makeBuffer: () => new JournalBuffer(),
      makeFile: (number: number, path: string, handle: number | undefined) => new JournalFile(number, path, handle),
      onNewFile: (buffer: JournalBuffer) => this.#limitOld(buffer.firstRow),
      wrote: (file: JournalFile, buffer: JournalBuffer) => {
        file.lastRow = buffer.lastRow;
      },
    };
    this.#files = new AppendedFiles(dir, kind, trimmedTo.file);
  }

  /**
   * Appends a row. Key and value are copied. Row numbers must rise. `sync`: this row and all before it must survive a
   * loss of power.
   */
  append(key: Buffer, value: Buffer, sync: boolean, done: Done): void {
    this.#files.buffer.add(key, value);
    this.#files.wait(sync, done);
  }

  /** Syncs all appended rows to disk. */
  sync(done: Done): void {
    this.#files.wait(true, done);
  }

  /** As `sync`, but rows that are appended meanwhile do not wait for it. */
  syncInBackground(done: Done): void {
    this.#files.syncInBackground(done);
  }

  /**
   * Returns the position to trim to in order to drop all rows up to `row`, or undefined if there is nothing to trim.
   * `row` itself may be missing if its write failed.
   */
  positionOf(row: number): RowPosition | undefined {
    const files = this.#files.all.filter((one) => !this.#isObsolete(one));
    const file = files.find(({ lastRow }) => lastRow >= row) ?? files.at(-1);
    if (file === undefined || (file.number === this.#trimmedTo.file && row <= this.#trimmedTo.row)) return undefined;
    return { file: file.number, row };
  }

  /**
   * Marks rows up to this position as obsolete. The caller must have persisted the position, so that a restart skips
   * them.
   */
  trim(upTo: RowPosition): void {
    this.#trimmedTo = upTo;
    this.#sweep();
  }

  /**
   * Yields all untrimmed rows in order. The corrupt tail of a file is reported as one row with an empty value. Rejects
   * with `StoreError`.
   */
  async *rows(): AsyncGenerator<StoreRow> {
    const files = this.#files.all.filter(({ number }) => number >= this.#trimmedTo.file);
    // Reads each file while the previous one is processed.
    let next = this.#read(files[0]);
    for (const [index, file] of files.entries()) {
      const bytes = await next;
      next = this.#read(files[index + 1]);
      const from = file.number === this.#trimmedTo.file ? this.#trimmedTo.row : 0;
      let lastRow = 0;
      let at = 0;
      for (let row = rowAt(bytes, at); row !== undefined; row = rowAt(bytes, at)) {
        at += HEADER_BYTES + row.value.length;
        lastRow = journalRowNumber(row.key);
        if (lastRow > from) yield row;
      }
      if (at < bytes.length) yield { key: journalRowKey(lastRow + 1), value: NO_BYTES };
      if (file.handle === undefined) file.lastRow = lastRow;
    }
    this.#ahead.clear();
    this.#sweep();
  }

  /** Waits for running writes, and removes files that are no longer needed. */
  async close(): Promise<void> {
    await this.#files.end();
    await this.#sweeping;
    this.#sweep();
    await this.#sweeping;
    this.#files.close();
  }

  /** Rejects with `StoreError`. The rejection may be ignored, because this file may not be needed. */
  #read(file: JournalFile | undefined): Promise<Buffer> {
    if (file === undefined) return Promise.resolve(NO_BYTES);
    const { path } = file;
    const ahead = this.#ahead.get(path) ?? Promise.resolve(undefined);
    this.#ahead.delete(path);
    const reading = ahead
      .then((bytes) => bytes ?? readWholeFile(path))
      .catch((error: unknown) => {
        throw new StoreError(`the journal file ${path} can't be read: ${reasonOf(error)}`);
      });
    reading.catch(() => undefined);
    return reading;
  }

  /**
   * Caps the files of earlier runs below `firstRow`, the first new row number. Any higher-numbered rows in them were
   * corrupt and are ignored.
   */
  #limitOld(firstRow: number): void {
    for (const old of this.#files.all) {
      if (old.handle === undefined) old.lastRow = Math.min(old.lastRow, firstRow - 1);
    }
  }

  #isObsolete(file: JournalFile): boolean {
    const { file: number, row } = this.#trimmedTo;
    return file.number < number || (file.number === number && file.lastRow <= row);
  }

  #sweep(): void {
    if (this.#sweeping !== undefined) return;
    const obsolete = this.#files.all.filter((file) => !this.#files.isOpen(file) && this.#isObsolete(file));
    if (obsolete.length === 0) return;
    this.#sweeping = this.#remove(obsolete).finally(() => {
      this.#sweeping = undefined;
    });
  }

  async #remove(files: readonly JournalFile[]): Promise<void> {
    try {
      await this.#flushOthers();
      for (const file of files) await this.#files.remove(file);
    } catch (error) {
      // The next sweep retries. Until then the files only waste space.
      const { length: count } = files;
      this.#log.warn({ folder: this.#dir, count, reason: reasonOf(error) }, 'old journal files could not be removed');
    }
  }
}

/** The row that begins at `at`. Undefined if there is no complete one. */
function rowAt(bytes: Buffer, at: number): StoreRow | undefined {
  const valueAt = at + HEADER_BYTES;
  if (valueAt > bytes.length) return undefined;
  const end = valueAt + bytes.readUInt32LE(at);
  const check = bytes.readUInt32LE(at + CHECKED_BYTES);
  if (end > bytes.length || check !== crc32(bytes.subarray(at, at + CHECKED_BYTES))) return undefined;
  return { key: bytes.subarray(at + 4, at + CHECKED_BYTES), value: bytes.subarray(valueAt, end) };
}

/** Like `readFile`, but avoids its thread pool round trip for every 512 KiB. */
async function readWholeFile(path: string): Promise<Buffer> {
  const handle = await open(path);
  try {
    const { size } = await handle.stat();
    const bytes = Buffer.allocUnsafeSlow(size);
    let length = 0;
    for (let read = -1; read !== 0 && length < size; length += read) {
      ({ bytesRead: read } = await handle.read(bytes, length, size - length, length));
    }
    return bytes.subarray(0, length);
  } finally {
    await handle.close();
  }
}
