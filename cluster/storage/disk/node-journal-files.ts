/**
 * HOT PATH (`append`). Rows of the journal in files of their own, which are only appended to, and removed whole once nobody needs a row of
 * them any more. RocksDB would write each of these rows three times, and sort and compress what nobody will ever look for.
 *
 * ```
 *   file     000000000017.journal | row | row | ...        the next file has the next number; a start begins a new one
 *   row      | length of the value u32 | storage key 9 | check u32 | value |       little-endian
 * ```
 *
 * `check` is the CRC-32 of what stands before it: where it does not fit, or the file ends within a row, nothing more can be read of the file.
 */
import { readdirSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { copyBytes, partOf } from '../../bytes/short-bytes.js';
import { writeU32 } from '../../bytes/words.js';
import type { Log } from '../../ports/log.js';
import { StoreError, type StoreRow } from '../../ports/store.js';
import { JOURNAL_KEY_BYTES, journalRowKey, journalRowNumber } from './layout.js';
import { AppendedFile, AppendedFiles, Lot, reasonOf } from './node-appended-files.js';
import { WritePace } from './write-pace.js';

const CHECKED_BYTES = 4 + JOURNAL_KEY_BYTES;
const HEADER_BYTES = CHECKED_BYTES + 4;
const FILE_BYTES = 32 * 1024 * 1024;
const EXTENSION = '.journal';
/** How many of the newest files are read ahead. Most of the time they have all of the journal that is needed. */
const FILES_AHEAD = 4;
const NO_BYTES = Buffer.alloc(0);
const UNKNOWN = Number.POSITIVE_INFINITY;

type Done = (error: StoreError | undefined) => void;

/** The place of a row: the number of its file, and its own number. */
interface RowPlace {
  readonly file: number;
  readonly row: number;
}

class JournalFile extends AppendedFile {
  /** The highest number of a row. 0: the file has none. */
  lastRow = this.handle === undefined ? UNKNOWN : 0;
}

class JournalLot extends Lot<JournalFile> {
  firstRow = 0;
  lastRow = 0;

  add(key: Buffer, value: Buffer): void {
    const at = this.take(HEADER_BYTES + value.length);
    const { bytes } = this;
    writeU32(bytes, at, value.length);
    copyBytes(key, 0, key.length, bytes, at + 4);
    writeU32(bytes, at + CHECKED_BYTES, crc32(partOf(bytes, at, at + CHECKED_BYTES)));
    bytes.set(value, at + HEADER_BYTES);
    this.lastRow = journalRowNumber(key);
    if (at === 0) this.firstRow = this.lastRow;
  }
}

/** The contents of files, by path. Undefined: the file still has to be read. */
export type FilesAhead = Map<string, Promise<Buffer | undefined>>;

/**
 * Begins to read the newest files in `folder` before it is known which are needed. The start of the node has to wait
 * for other things meanwhile.
 */
export function readJournalAhead(folder: string): FilesAhead {
  const ahead: FilesAhead = new Map();
  let before: Promise<unknown> = Promise.resolve();
  for (const name of journalNames(folder).slice(-FILES_AHEAD)) {
    const path = join(folder, name);
    const reading = before.then(() => readAtOnce(path)).catch(() => undefined);
    ahead.set(path, reading);
    before = reading;
  }
  return ahead;
}

/** The names in the order of their numbers. */
function journalNames(folder: string): string[] {
  try {
    return readdirSync(folder)
      .filter((name) => name.endsWith(EXTENSION))
      .sort();
  } catch {
    // The folder does not exist yet.
    return [];
  }
}

export class JournalFiles {
  readonly #folder: string;
  readonly #flushOthers: () => Promise<void>;
  readonly #log: Log;
  readonly #files: AppendedFiles<JournalFile, JournalLot>;
  #forgotten: RowPlace;
  #sweeping: Promise<void> | undefined;
  #ahead: FilesAhead;

  /**
   * Creates the folder if necessary. `forgotten`: rows up to this one are no longer needed. `flushOthers` resolves when
   * the rows that replaced forgotten ones are safe from a loss of power and from damage of the store's log. Only then are
   * files removed. `ahead`: the result of `readJournalAhead` for `folder`. Throws StoreError.
   */
  constructor(
    folder: string,
    forgotten: RowPlace,
    flushOthers: () => Promise<void>,
    log: Log,
    ahead: FilesAhead = new Map(),
  ) {
    this.#ahead = ahead;
    this.#folder = folder;
    this.#log = log;
    this.#forgotten = forgotten;
    this.#flushOthers = flushOthers;
    const kind = {
      extension: EXTENSION,
      fileBytes: FILE_BYTES,
      pace: new WritePace(),
      makeLot: () => new JournalLot(),
      makeFile: (number: number, path: string, handle: number | undefined) => new JournalFile(number, path, handle),
      begins: (lot: JournalLot) => this.#limitOld(lot.firstRow),
      wrote: (file: JournalFile, lot: JournalLot) => {
        file.lastRow = lot.lastRow;
      },
    };
    this.#files = new AppendedFiles(folder, kind, forgotten.file);
  }

  /**
   * Appends a row. Key and value are copied. Row numbers must rise. `sync`: this row and all before it must survive a
   * loss of power.
   */
  append(key: Buffer, value: Buffer, sync: boolean, done: Done): void {
    this.#files.lot.add(key, value);
    this.#files.wait(sync, done);
  }

  /** Makes all appended rows safe from a loss of power. */
  sync(done: Done): void {
    this.#files.wait(true, done);
  }

  /** As `sync`, but rows that are appended meanwhile do not wait for it. */
  syncBehind(done: Done): void {
    this.#files.syncBehind(done);
  }

  /**
   * The place up to which rows with at most this number reach, without forgotten ones. Undefined: there are none. The
   * row itself may be missing, if it could not be written.
   */
  placeOf(row: number): RowPlace | undefined {
    const files = this.#files.all.filter((one) => !this.#isOver(one));
    const file = files.find(({ lastRow }) => lastRow >= row) ?? files.at(-1);
    if (file === undefined || (file.number === this.#forgotten.file && row <= this.#forgotten.row)) return undefined;
    return { file: file.number, row };
  }

  /**
   * Rows up to this place are no longer needed. The caller has recorded that elsewhere, so they are not read again
   * after a restart.
   */
  forget(upTo: RowPlace): void {
    this.#forgotten = upTo;
    this.#sweep();
  }

  /**
   * All rows that are not forgotten, in order. If a file is damaged from some point on, a row without a value stands
   * for the rest. Rejects with `StoreError`.
   */
  async *rows(): AsyncGenerator<StoreRow> {
    const files = this.#files.all.filter(({ number }) => number >= this.#forgotten.file);
    // Reads each file while the previous one is processed.
    let next = this.#read(files[0]);
    for (const [index, file] of files.entries()) {
      const bytes = await next;
      next = this.#read(files[index + 1]);
      const from = file.number === this.#forgotten.file ? this.#forgotten.row : 0;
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
      .then((bytes) => bytes ?? readAtOnce(path))
      .catch((error: unknown) => {
        throw new StoreError(`the journal file ${path} can't be read: ${reasonOf(error)}`);
      });
    reading.catch(() => undefined);
    return reading;
  }

  /**
   * New rows begin with this number. So files of an earlier start end below it: rows that have it or a higher number there
   * were damaged, and do not count.
   */
  #limitOld(firstRow: number): void {
    for (const old of this.#files.all) {
      if (old.handle === undefined) old.lastRow = Math.min(old.lastRow, firstRow - 1);
    }
  }

  #isOver(file: JournalFile): boolean {
    const { file: number, row } = this.#forgotten;
    return file.number < number || (file.number === number && file.lastRow <= row);
  }

  #sweep(): void {
    if (this.#sweeping !== undefined) return;
    const over = this.#files.all.filter((file) => !this.#files.isOpen(file) && this.#isOver(file));
    if (over.length === 0) return;
    this.#sweeping = this.#remove(over).finally(() => {
      this.#sweeping = undefined;
    });
  }

  async #remove(files: readonly JournalFile[]): Promise<void> {
    try {
      await this.#flushOthers();
      for (const file of files) await this.#files.remove(file);
    } catch (error) {
      // The next sweep tries again. Until then the files only take up room.
      const { length: count } = files;
      this.#log.warn(
        { folder: this.#folder, count, reason: reasonOf(error) },
        'old journal files could not be removed',
      );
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

/** As `readFile`, which needs a round trip to a thread for each half MiB. */
async function readAtOnce(path: string): Promise<Buffer> {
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
