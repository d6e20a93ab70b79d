/**
 * HOT PATH (`wait`). Numbered files in a folder of their own, which are only appended to and removed whole. What comes while a write is
 * under way leaves together with the next one; a full file is followed by another, and so is one that could not be written.
 */
import * as fs from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { atEndOfTurn } from '../../ports/node-timers.js';
import { StoreError } from '../../ports/store.js';
import { syncHandle, syncPath } from './node-sync.js';
import type { WritePace } from './write-pace.js';

const NUMBER_DIGITS = 12;
const LOT_BYTES = 64 * 1024;
/** The memory of a lot that needed more is not kept: twice the longest batch of the replica. */
const LOT_BYTES_KEPT = 8 * 1024 * 1024;
const UNSYNCED = -1;
/** Written again at once after a sync that failed. */
const AGAIN_BYTES = 1024 * 1024;

/**
 * Hears where in which file the lot begins. With an error and a file it was written, and may not survive a loss of power; with neither
 * there was nothing to write.
 */
export type Appended<F> = (error: StoreError | undefined, file: F | undefined, from: number) => void;

export class AppendedFile {
  /** Of what was written whole. */
  bytes = 0;
  /** How many of these are safe from a loss of power. Of what an earlier start has written nobody knows. */
  syncedBytes = UNSYNCED;
  /** A sync has failed: Linux takes what it could not write for written, and the next sync would pass it over. */
  isDoubtful = false;
  isRemoved = false;
  /** Reads and syncs that are under way: until they end the handle stays. */
  users = 0;

  constructor(
    readonly number: number,
    readonly path: string,
    /** Undefined: it is not open, and only read. */
    public handle: number | undefined,
  ) {}
}

/** Rows that are written at once, and who waits for them. */
export class Lot<F> {
  readonly waiting: Appended<F>[] = [];
  bytes = Buffer.allocUnsafeSlow(LOT_BYTES);
  length = 0;
  sync = false;

  /** Makes room for so many bytes behind all others, and gives where they begin. `bytes` may be another buffer afterwards. */
  take(count: number): number {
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
    if (this.bytes.length > LOT_BYTES_KEPT) this.bytes = Buffer.allocUnsafeSlow(LOT_BYTES);
  }
}

/** What one kind of files has of its own. */
export interface FileKind<F extends AppendedFile, L extends Lot<F>> {
  /** With the dot. */
  readonly extension: string;
  /** A file with so much in it is followed by another. */
  readonly fileBytes: number;
  /** If given, the main thread writes short lots that need no sync, as long as the disk takes them quickly. */
  readonly pace?: WritePace;
  makeLot(): L;
  makeFile(number: number, path: string, handle: number | undefined): F;
  /** The lot is the first one of a new file. */
  begins?(lot: L): void;
  wrote?(file: F, lot: L): void;
}

export class AppendedFiles<F extends AppendedFile, L extends Lot<F>> {
  /** In the order of their numbers. */
  readonly all: F[];
  readonly #folder: string;
  readonly #kind: FileKind<F, L>;
  /** The last of them, as long as it can be appended to. */
  #open: F | undefined;
  #newestNumber: number;
  #next: L;
  #spare: L;
  #isWriting = false;
  #isClosed = false;
  /** How often files came to be there, and up to which of these times that is on the disk. */
  #made = 1;
  #madeSynced = 0;
  /** Resolves when nothing is synced behind the writes any more. */
  #syncingBehind: Promise<unknown> = Promise.resolve();
  #whenIdle: (() => void) | undefined;

  /** Makes the folder if it is not there. New files have higher numbers than `after`. Throws StoreError. */
  constructor(folder: string, kind: FileKind<F, L>, after: number) {
    this.#folder = folder;
    this.#kind = kind;
    this.#next = kind.makeLot();
    this.#spare = kind.makeLot();
    try {
      fs.mkdirSync(folder, { recursive: true });
      const numbers = fs.readdirSync(folder).flatMap((name) => this.#numberOf(name));
      this.all = numbers
        .sort((one, other) => one - other)
        .map((number) => kind.makeFile(number, this.#pathOf(number), undefined));
    } catch (error) {
      throw storeError(error);
    }
    this.#newestNumber = Math.max(after, this.all.at(-1)?.number ?? 0);
  }

  /** What is written next: rows are added to it before `wait` is called. */
  get lot(): L {
    return this.#next;
  }

  /** The number of the newest file that there was. */
  get newestNumber(): number {
    return this.#newestNumber;
  }

  /** Whether something may still be appended to it. */
  isOpen(file: AppendedFile): boolean {
    return file === this.#open;
  }

  /** What is written from now on begins a new file. Not while something is being written. */
  beginAnew(): void {
    if (!this.#isWriting) this.#open = undefined;
  }

  /** `done` hears when the lot is written. `sync`: it, and all before it, are to survive a loss of power. */
  wait(sync: boolean, done: Appended<F>): void {
    if (this.#isClosed) {
      queueMicrotask(() => done(new StoreError('the store is closed'), undefined, 0));
      return;
    }
    const lot = this.#next;
    lot.waiting.push(done);
    if (sync) lot.sync = true;
    if (!this.#isWriting) this.#write();
  }

  /** Makes all that was appended safe from a loss of power; what is appended meanwhile does not wait for it. */
  syncBehind(done: (error: StoreError | undefined) => void): void {
    this.wait(false, (error) => {
      if (error !== undefined) return done(error);
      const synced = this.#syncAll().then(
        () => done(undefined),
        (fault) => done(storeError(fault)),
      );
      this.#syncingBehind = Promise.all([this.#syncingBehind, synced]).then(() => undefined);
    });
  }

  /** Takes a file away that nobody needs. Rejects where that fails: it can be tried again. */
  async remove(file: F): Promise<void> {
    file.isRemoved = true;
    await rm(file.path, { force: true });
    this.all.splice(this.all.indexOf(file), 1);
    // Only this gives its room back, which takes too long for a turn.
    const { handle } = file;
    file.handle = undefined;
    if (handle !== undefined) await closeHandle(handle);
  }

  /** Takes nothing more, and waits for what is under way. */
  async end(): Promise<void> {
    this.#isClosed = true;
    if (this.#isWriting) {
      await new Promise<void>((resolve) => {
        this.#whenIdle = resolve;
      });
    }
    await this.#syncingBehind;
    this.#open = undefined;
  }

  /** After `end`. */
  close(): void {
    for (const file of this.all.splice(0)) {
      if (file.handle !== undefined) fs.closeSync(file.handle);
      file.handle = undefined;
    }
  }

  #write(): void {
    const lot = this.#next;
    this.#next = this.#spare;
    this.#spare = lot;
    this.#isWriting = true;
    const file = this.#open;
    if (lot.length === 0) this.#written(lot, undefined, 0);
    else if (file === undefined || file.bytes >= this.#kind.fileBytes) this.#begin(lot);
    else if (!this.#putAtOnce(file, lot)) this.#put(file, lot, 0);
  }

  /** Returns false if the pool has to write the lot. */
  #putAtOnce(file: F, lot: L): boolean {
    const { pace } = this.#kind;
    // A write may have to wait for a sync of its file.
    if (pace === undefined || lot.sync || file.users > 0) return false;
    const beganMs = performance.now();
    if (!pace.allows(lot.length, beganMs)) return false;
    const written = writeNow(file, lot);
    pace.wrote(beganMs, performance.now());
    // Whoever waits must not hear of it during his call.
    if (written === lot.length) atEndOfTurn(() => this.#appended(file, lot), true);
    else this.#put(file, lot, written);
    return true;
  }

  #begin(lot: L): void {
    const number = ++this.#newestNumber;
    const path = this.#pathOf(number);
    fs.open(path, 'wx+', (error, handle) => {
      if (error !== null) return this.#failed(lot, error);
      const file = this.#kind.makeFile(number, path, handle);
      this.#kind.begins?.(lot);
      this.all.push(file);
      this.#open = file;
      this.#made++;
      this.#put(file, lot, 0);
    });
  }

  #put(file: F, lot: L, from: number): void {
    const { bytes, length } = lot;
    fs.write(file.handle ?? -1, bytes, from, length - from, file.bytes + from, (error, written) => {
      if (error !== null) return this.#takeBack(file, lot, error);
      if (from + written < length) return this.#put(file, lot, from + written);
      this.#appended(file, lot);
    });
  }

  #appended(file: F, lot: L): void {
    const at = file.bytes;
    file.bytes += lot.length;
    this.#kind.wrote?.(file, lot);
    this.#written(lot, file, at);
  }

  #written(lot: L, file: F | undefined, at: number): void {
    if (!lot.sync) {
      this.#finish(lot, undefined, file, at);
      return;
    }
    this.#syncAll().then(
      () => this.#finish(lot, undefined, file, at),
      // What was written is there for the next start, whoever is told that it failed.
      (error) => this.#failed(lot, error, file, at),
    );
  }

  /** Of what is written by now; further lots may be written, and files removed, meanwhile. */
  async #syncAll(): Promise<void> {
    const made = this.#made;
    for (const file of this.all.filter(({ bytes, syncedBytes }) => syncedBytes < bytes)) {
      const { bytes, isDoubtful } = file;
      file.users++;
      try {
        // Of a file of an earlier start `bytes` says nothing.
        const end = bytes > 0 || file === this.#open ? bytes : Number.POSITIVE_INFINITY;
        if (isDoubtful) await writeAgain(file.path, Math.max(0, file.syncedBytes), end);
        await (file === this.#open && file.handle !== undefined ? syncHandle(file.handle) : syncPath(file.path));
        if (file.isDoubtful && !isDoubtful) throw new Error(`another sync of ${file.path} has failed`);
        file.isDoubtful = false;
      } catch (error) {
        file.isDoubtful = true;
        if (!file.isRemoved) throw error;
      } finally {
        file.users--;
      }
      file.syncedBytes = Math.max(file.syncedBytes, bytes);
    }
    if (this.#madeSynced >= made) return;
    await syncPath(this.#folder);
    if (this.#madeSynced === 0) await syncPath(dirname(this.#folder));
    this.#madeSynced = Math.max(this.#madeSynced, made);
  }

  /** What was written of the lot goes again, as it failed. A file that is empty then is used again: a full disk would get one for each lot. */
  #takeBack(file: F, lot: L, error: Error): void {
    fs.ftruncate(file.handle ?? -1, file.bytes, (fault) => {
      if (fault === null && file.bytes === 0) this.#finish(lot, storeError(error), undefined, 0);
      else this.#failed(lot, error);
    });
  }

  /** The next lot begins a new file: nobody knows what the disk has of this one. */
  #failed(lot: L, error: unknown, file?: F, at = 0): void {
    this.#open = undefined;
    this.#finish(lot, storeError(error), file, at);
  }

  #finish(lot: L, error: StoreError | undefined, file: F | undefined, at: number): void {
    const waiting = lot.waiting.splice(0);
    lot.clear();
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
    return join(this.#folder, `${String(number).padStart(NUMBER_DIGITS, '0')}${this.#kind.extension}`);
  }
}

/** Returns how many bytes were written. After an error none: the pool tries again, and deals with a failure. */
function writeNow(file: AppendedFile, { bytes, length }: Pick<Lot<unknown>, 'bytes' | 'length'>): number {
  try {
    return fs.writeSync(file.handle ?? -1, bytes, 0, length, file.bytes);
  } catch {
    return 0;
  }
}

/** Has the system write what a file has from `from` to `end`; behind that it may be appended to meanwhile. */
async function writeAgain(path: string, from: number, end: number): Promise<void> {
  const handle = await open(path, 'r+');
  try {
    const bytes = Buffer.allocUnsafeSlow(AGAIN_BYTES);
    for (let at = from; at < end; ) {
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
