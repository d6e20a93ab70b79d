/** HOT PATH (`read`). An LRU cache of file handles, for reading from more files than a process can keep open. */
import * as fs from 'node:fs';
import { StoreError } from '../../ports/store.js';
import { type AppendedFile, reasonOf } from './node-appended-files.js';

/** Errors that indicate a temporary lack of resources. Any other read error counts as corruption. */
const TRANSIENT = new Set(['EMFILE', 'ENFILE', 'ENOMEM']);

export class OpenFiles {
  /** Least recently used first. */
  readonly #files = new Set<AppendedFile>();
  readonly #opening = new Map<AppendedFile, Promise<void>>();
  readonly #openMax: number;
  readonly #isAppendedTo: (file: AppendedFile) => boolean;

  constructor(isAppendedTo: (file: AppendedFile) => boolean, openMax: number) {
    this.#isAppendedTo = isAppendedTo;
    this.#openMax = openMax;
  }

  /** Marks an open file as most recently used. */
  use(file: AppendedFile): void {
    this.#files.delete(file);
    this.#files.add(file);
    if (this.#files.size > this.#openMax) this.#closeOld(file);
  }

  /** Stops tracking the file. The caller is responsible for closing it. */
  untrack(file: AppendedFile): void {
    this.#files.delete(file);
  }

  /** Fills `bytes` from the file, beginning at `at`. `length`: how many bytes were read. */
  read(
    file: AppendedFile,
    bytes: Buffer,
    at: number,
    done: (error: StoreError | undefined, length: number) => void,
  ): void {
    const { handle } = file;
    if (handle === undefined) {
      this.#open(file).then(
        () => this.read(file, bytes, at, done),
        (error) => done(readError(file, error), 0),
      );
      return;
    }
    this.use(file);
    file.users++;
    fs.read(handle, bytes, 0, bytes.length, at, (error, length) => {
      file.users--;
      if (error === null) done(undefined, length);
      else done(readError(file, error), 0);
    });
  }

  /** Concurrent callers share one open call. */
  #open(file: AppendedFile): Promise<void> {
    let opening = this.#opening.get(file);
    if (opening === undefined) {
      opening = new Promise<void>((resolve, reject) => {
        fs.open(file.path, 'r', (error, handle) => {
          this.#opening.delete(file);
          if (error !== null) return reject(error);
          file.handle = handle;
          resolve();
        });
      });
      this.#opening.set(file, opening);
    }
    return opening;
  }

  #closeOld(used: AppendedFile): void {
    for (const file of this.#files) {
      if (this.#files.size <= this.#openMax) return;
      if (file === used || file.users > 0 || this.#isAppendedTo(file)) continue;
      this.#files.delete(file);
      const { handle } = file;
      file.handle = undefined;
      if (handle !== undefined) fs.close(handle, () => undefined);
    }
  }
}

function readError({ path }: AppendedFile, error: unknown): StoreError {
  const isTransient = TRANSIENT.has((error as NodeJS.ErrnoException).code ?? '');
  return new StoreError(`${isTransient ? '' : 'Corruption: '}${path} can't be read: ${reasonOf(error)}`, {
    isCorruption: !isTransient,
  });
}
