/**
 * HOT PATH (`wait`). A directory of numbered, append-only files that are deleted only as a whole. Appends that arrive
 * during a write are grouped into the next one. A new file is started when the current one is full or a write to it
 * fails.
 */
import * as fs from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { atEndOfTick } from '../../ports/node-timers.js';
import { StoreError } from '../../ports/store.js';
import type { InlineWriteLimiter } from './inline-write-limiter.js';
import { syncDir, syncHandle, syncPath } from './node-sync.js';

const NUMBER_DIGITS = 12;
const BUFFER_BYTES = 64 * 1024;
/** Largest buffer kept for reuse: twice the replica's maximum batch size. */
const BUFFER_BYTES_KEPT = 8 * 1024 * 1024;
const UNSYNCED = -1;
/** Chunk size for rewriting a file after a failed sync. */
const REWRITE_CHUNK_BYTES = 1024 * 1024;

/**
 * Receives the file and offset at which the buffer was written. If both `error` and `file` are set, the data was
 * written but not synced. If neither is, there was nothing to write.
 */
export type Appended<F> = (error: StoreError | undefined, file: F | undefined, from: number) => void;

export class AppendedFile {
  /** Bytes appended by completed writes. */
  bytes = 0;
  /** Bytes known to be synced. Data from an earlier run is assumed to be unsynced. */
  syncedBytes = UNSYNCED;
  /**
   * After a failed sync, Linux marks the unwritten pages clean and the next sync skips them, so they must be rewritten.
   */
  hasFailedSync = false;
  isRemoved = false;
  /** Number of reads and syncs in flight. The handle must stay open until they finish. */
  users = 0;

  constructor(
    readonly number: number,
    readonly path: string,
    /** Undefined if the file is closed, in which case it is never appended to again. */
    public handle: number | undefined,
  ) {}
}

/** Rows to append in one write, and the callbacks waiting for it. */
export class AppendBuffer<F> {
  readonly waiting: Appended<F>[] = [];
  bytes = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  length = 0;
  sync = false;

  /** Reserves `count` bytes at the end and returns their offset. May reallocate `bytes`. */
  reserve(count: number): number {
    const at = this.length;
    const end = at + count;
    if (end > this.bytes.length) {
      const grown = Buffer.allocUnsafeSlow(2 ** Math.ceil(Math.log2(end)));
      this.bytes.copy(grown, 0, 0, at);
      this.bytes = grown;
    }
    this.length = end;
    return at;
  }

  clear(): void {
    this.waiting.length = 0;
    this.length = 0;
    this.sync = false;
    if (this.bytes.length > BUFFER_BYTES_KEPT) this.bytes = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  }
}

/** Settings and hooks for one kind of file. */
export interface FileKind<F extends AppendedFile, L extends AppendBuffer<F>> {
  /** Includes the leading dot. */
  readonly extension: string;
  /** Size at which a new file is started. */
  readonly fileBytes: number;
  /** If set, small unsynced writes are made synchronously on the main thread, as long as they stay fast. */
  readonly inlineLimiter?: InlineWriteLimiter;
  makeBuffer(): L;
  makeFile(number: number, path: string, handle: number | undefined): F;
  /** Called with the first buffer of a new file. */
  onNewFile?(buffer: L): void;
  wrote?(file: F, buffer: L): void;
}

export class AppendedFiles<F extends AppendedFile, L extends AppendBuffer<F>> {
  /** Sorted by file number. */
  readonly all: F[];
  readonly #dir: string;
  readonly #kind: FileKind<F, L>;
  /** The file being appended to, if any. */
  #open: F | undefined;
  #newestNumber: number;
  #next: L;
  #spare: L;
  #isWriting = false;
  #isClosed = false;
  /** Count of file creations, and how many of them a directory sync has made durable. */
  #created = 1;
  #createdSynced = 0;
  /** Resolves when all background syncs have finished. */
  #backgroundSyncs: Promise<unknown> = Promise.resolve();
  #whenIdle: (() => void) | undefined;

  /** Creates the directory if needed. New files are numbered above `after`. Throws StoreError. */
  constructor(dir: string, kind: FileKind<F, L>, after: number) {
    this.#dir = dir;
    this.#kind = kind;
    this.#next = kind.makeBuffer();
    this.#spare = kind.makeBuffer();
    try {
      fs.mkdirSync(dir, { recursive: true });
      const numbers = fs.readdirSync(dir).flatMap((name) => this.#numberOf(name));
      this.all = numbers
        .sort((one, other) => one - other)
        .map((number) => kind.makeFile(number, this.#pathOf(number), undefined));
    } catch (error) {
      throw storeError(error);
    }
    this.#newestNumber = Math.max(after, this.all.at(-1)?.number ?? 0);
  }

  /** The buffer for the next write. Add rows to it, then call `wait`. */
  get buffer(): L {
    return this.#next;
  }

  /** The highest file number used so far. */
  get newestNumber(): number {
    return this.#newestNumber;
  }

  /** Whether the file may still be appended to. */
  isOpen(file: AppendedFile): boolean {
    return file === this.#open;
  }

  /** Makes the next write start a new file. Does nothing while a write is in flight. */
  rotate(): void {
    if (!this.#isWriting) this.#open = undefined;
  }

  /**
   * Writes the current buffer and then calls `done`. With `sync`, this and all earlier writes are made durable first.
   */
  wait(sync: boolean, done: Appended<F>): void {
    if (this.#isClosed) {
      queueMicrotask(() => done(new StoreError('the store is closed'), undefined, 0));
      return;
    }
    const buffer = this.#next;
    buffer.waiting.push(done);
    if (sync) buffer.sync = true;
    if (!this.#isWriting) this.#write();
  }

  /** Syncs everything appended so far, without blocking later appends. */
  syncInBackground(done: (error: StoreError | undefined) => void): void {
    this.wait(false, (error) => {
      if (error !== undefined) return done(error);
      const synced = this.#syncAll().then(
        () => done(undefined),
        (failure) => done(storeError(failure)),
      );
      this.#backgroundSyncs = Promise.all([this.#backgroundSyncs, synced]).then(() => undefined);
    });
  }

  /** Deletes an obsolete file. Rejects on failure, and may be retried. */
  async remove(file: F): Promise<void> {
    file.isRemoved = true;
    await rm(file.path, { force: true });
    this.all.splice(this.all.indexOf(file), 1);
    // Closing the handle is what frees the disk space, which is too slow to do synchronously.
    const { handle } = file;
    file.handle = undefined;
    if (handle !== undefined) await closeHandle(handle);
  }

  /** Rejects further appends and waits for those in flight. */
  async end(): Promise<void> {
    this.#isClosed = true;
    if (this.#isWriting) {
      await new Promise<void>((resolve) => {
        this.#whenIdle = resolve;
      });
    }
    await this.#backgroundSyncs;
    this.#open = undefined;
  }

  /** Call after `end`. */
  close(): void {
    for (const file of this.all.splice(0)) {
      if (file.handle !== undefined) fs.closeSync(file.handle);
      file.handle = undefined;
    }
  }

  #write(): void {
    const buffer = this.#next;
    this.#next = this.#spare;
    this.#spare = buffer;
    this.#isWriting = true;
    const file = this.#open;
    if (buffer.length === 0) this.#written(buffer, undefined, 0);
    else if (file === undefined || file.bytes >= this.#kind.fileBytes) this.#createFile(buffer);
    else if (!this.#tryWriteInline(file, buffer)) this.#put(file, buffer, 0);
  }

  /** Returns false if the write must go to the thread pool. */
  #tryWriteInline(file: F, buffer: L): boolean {
    const { inlineLimiter } = this.#kind;
    // A write can block behind a sync of the same file.
    if (inlineLimiter === undefined || buffer.sync || file.users > 0) return false;
    const beganMs = performance.now();
    if (!inlineLimiter.allows(buffer.length, beganMs)) return false;
    const written = writeNow(file, buffer);
    inlineLimiter.wrote(beganMs, performance.now());
    // Defer, because callbacks must not run synchronously within `wait`.
    if (written === buffer.length) atEndOfTick(() => this.#appended(file, buffer), true);
    else this.#put(file, buffer, written);
    return true;
  }

  #createFile(buffer: L): void {
    const number = ++this.#newestNumber;
    const path = this.#pathOf(number);
    fs.open(path, 'wx+', (error, handle) => {
      if (error !== null) return this.#failed(buffer, error);
      const file = this.#kind.makeFile(number, path, handle);
      this.#kind.onNewFile?.(buffer);
      this.all.push(file);
      this.#open = file;
      this.#created++;
      this.#put(file, buffer, 0);
    });
  }

  #put(file: F, buffer: L, from: number): void {
    const { bytes, length } = buffer;
    fs.write(file.handle ?? -1, bytes, from, length - from, file.bytes + from, (error, written) => {
      if (error !== null) return this.#rollBack(file, buffer, error);
      if (from + written < length) return this.#put(file, buffer, from + written);
      this.#appended(file, buffer);
    });
  }

  #appended(file: F, buffer: L): void {
    const at = file.bytes;
    file.bytes += buffer.length;
    this.#kind.wrote?.(file, buffer);
    this.#written(buffer, file, at);
  }

  #written(buffer: L, file: F | undefined, at: number): void {
    if (!buffer.sync) {
      this.#finish(buffer, undefined, file, at);
      return;
    }
    this.#syncAll().then(
      () => this.#finish(buffer, undefined, file, at),
      // Pass the location despite the error, because the next start will still find the data.
      (error) => this.#failed(buffer, error, file, at),
    );
  }

  /** Syncs the data written so far. Appends and file removals may continue meanwhile. */
  async #syncAll(): Promise<void> {
    const created = this.#created;
    for (const file of this.all.filter(({ bytes, syncedBytes }) => syncedBytes < bytes)) {
      const { bytes, hasFailedSync } = file;
      file.users++;
      try {
        // `bytes` is not tracked for files from an earlier run.
        const end = bytes > 0 || file === this.#open ? bytes : Number.POSITIVE_INFINITY;
        if (hasFailedSync) await rewrite(file.path, Math.max(0, file.syncedBytes), end);
        await (file === this.#open && file.handle !== undefined ? syncHandle(file.handle) : syncPath(file.path));
        if (file.hasFailedSync && !hasFailedSync) throw new Error(`another sync of ${file.path} has failed`);
        file.hasFailedSync = false;
      } catch (error) {
        file.hasFailedSync = true;
        if (!file.isRemoved) throw error;
      } finally {
        file.users--;
      }
      file.syncedBytes = Math.max(file.syncedBytes, bytes);
    }
    if (this.#createdSynced >= created) return;
    await syncDir(this.#dir);
    if (this.#createdSynced === 0) await syncDir(dirname(this.#dir));
    this.#createdSynced = Math.max(this.#createdSynced, created);
  }

  /**
   * Truncates a partial write. If that leaves the file empty, it is reused; otherwise a full disk would get a new file
   * per attempt.
   */
  #rollBack(file: F, buffer: L, error: Error): void {
    fs.ftruncate(file.handle ?? -1, file.bytes, (failure) => {
      if (failure === null && file.bytes === 0) this.#finish(buffer, storeError(error), undefined, 0);
      else this.#failed(buffer, error);
    });
  }

  /** Abandons the current file, whose on-disk state is unknown. The next write starts a new one. */
  #failed(buffer: L, error: unknown, file?: F, at = 0): void {
    this.#open = undefined;
    this.#finish(buffer, storeError(error), file, at);
  }

  #finish(buffer: L, error: StoreError | undefined, file: F | undefined, at: number): void {
    const waiting = buffer.waiting.splice(0);
    buffer.clear();
    this.#isWriting = false;
    if (this.#next.waiting.length > 0) this.#write();
    else this.#whenIdle?.();
    for (const done of waiting) done(error, file, at);
  }

  #numberOf(name: string): number[] {
    const { extension } = this.#kind;
    const digits = name.slice(0, -extension.length);
    return name.endsWith(extension) && digits.length === NUMBER_DIGITS && /^\d+$/.test(digits) ? [Number(digits)] : [];
  }

  #pathOf(number: number): string {
    return join(this.#dir, `${String(number).padStart(NUMBER_DIGITS, '0')}${this.#kind.extension}`);
  }
}

/** Returns the number of bytes written, or 0 on error. The thread pool then retries and handles any failure. */
function writeNow(file: AppendedFile, { bytes, length }: Pick<AppendBuffer<unknown>, 'bytes' | 'length'>): number {
  try {
    return fs.writeSync(file.handle ?? -1, bytes, 0, length, file.bytes);
  } catch {
    return 0;
  }
}

/**
 * Rewrites the range from `from` to `end`, so that the OS marks it dirty again. Appends past `end` may continue
 * meanwhile.
 */
async function rewrite(path: string, from: number, end: number): Promise<void> {
  const handle = await open(path, 'r+');
  try {
    const bytes = Buffer.allocUnsafeSlow(REWRITE_CHUNK_BYTES);
    for (let at = from; at < end;) {
      const { bytesRead } = await handle.read(bytes, 0, Math.min(bytes.length, end - at), at);
      if (bytesRead === 0) return;
      await handle.write(bytes, 0, bytesRead, at);
      at += bytesRead;
    }
  } finally {
    await handle.close();
  }
}

function closeHandle(handle: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fs.close(handle, (error) => (error ? reject(error) : resolve()));
  });
}

export function storeError(error: unknown): StoreError {
  return new StoreError(reasonOf(error));
}

export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
