/**
 * A copy of the journal's trim watermark (see `node-journal-store.ts`) in a file outside RocksDB. The file is written
 * first, so a lower watermark in RocksDB reveals lost writes even if RocksDB's log looks intact.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { StoreError } from '../../ports/store.js';
import { decodeFileWatermark, encodeFileWatermark, type FileWatermark } from './file-watermark.js';
import { reasonOf } from './node-appended-files.js';

const NAME = 'journal-forgotten';

export class TrimFile {
  readonly #handle: number;

  /** Creates the file if needed. Throws StoreError. */
  constructor(dir: string) {
    try {
      this.#handle = fs.openSync(join(dir, NAME), fs.constants.O_RDWR | fs.constants.O_CREAT);
    } catch (error) {
      throw new StoreError(reasonOf(error));
    }
  }

  isAheadOf(watermark: FileWatermark): boolean {
    const bytes = encodeFileWatermark({ file: 0, upTo: 0 });
    fs.readSync(this.#handle, bytes, 0, bytes.length, 0);
    const { file, upTo } = decodeFileWatermark(bytes);
    return file > watermark.file || (file === watermark.file && upTo > watermark.upTo);
  }

  write(watermark: FileWatermark, done: (error: StoreError | undefined) => void): void {
    const bytes = encodeFileWatermark(watermark);
    fs.write(this.#handle, bytes, 0, bytes.length, 0, (error) =>
      done(error ? new StoreError(reasonOf(error)) : undefined),
    );
  }

  close(): void {
    fs.closeSync(this.#handle);
  }
}
