/**
 * A file beside RocksDB that says up to where journal rows are forgotten, as a row of RocksDB does (`node-journal-store.ts`). It is written
 * first. So if RocksDB says less, it has lost what it was given last, whatever its own log looks like.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { StoreError } from '../../ports/store.js';
import { type FileMark, markBytes, readMark } from './file-mark.js';
import { reasonOf } from './node-appended-files.js';

const NAME = 'journal-forgotten';

export class NotedMark {
  readonly #handle: number;

  /** Makes the file if it is not there. Throws StoreError. */
  constructor(dir: string) {
    try {
      this.#handle = fs.openSync(join(dir, NAME), fs.constants.O_RDWR | fs.constants.O_CREAT);
    } catch (error) {
      throw new StoreError(reasonOf(error));
    }
  }

  /** Whether it is behind `mark`. */
  isBehind(mark: FileMark): boolean {
    const bytes = markBytes({ file: 0, upTo: 0 });
    fs.readSync(this.#handle, bytes, 0, bytes.length, 0);
    const { file, upTo } = readMark(bytes);
    return file > mark.file || (file === mark.file && upTo > mark.upTo);
  }

  write(mark: FileMark, done: (error: StoreError | undefined) => void): void {
    const bytes = markBytes(mark);
    fs.write(this.#handle, bytes, 0, bytes.length, 0, (error) =>
      done(error ? new StoreError(reasonOf(error)) : undefined),
    );
  }

  close(): void {
    fs.closeSync(this.#handle);
  }
}
