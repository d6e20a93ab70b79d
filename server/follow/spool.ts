/**
 * Keeps what the source sends until it is needed. A source closes the link to a replica that reads too slowly, so all is read at once:
 * what is too much for the memory waits in a file that has no name.
 */
import { closeSync, ftruncateSync, mkdtempSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const MEMORY_BYTES_MAX = 64 * 1024 * 1024;
const READ_BYTES = 1024 * 1024;

export class Spool {
  readonly #memoryBytesMax: number;
  #pieces: Buffer[] = [];
  #bytes = 0;
  #file: number | undefined;
  /** What was written to the file, and what was read of it. */
  #written = 0;
  #read = 0;
  #fault: Error | undefined;
  #isNudged = false;
  #wake: () => void = () => undefined;

  constructor(memoryBytesMax = MEMORY_BYTES_MAX) {
    this.#memoryBytesMax = memoryBytesMax;
  }

  /** Bytes that nobody has taken yet. */
  get waiting(): number {
    return this.#bytes + this.#written - this.#read;
  }

  add(chunk: Buffer): void {
    if (this.#written === 0 && this.#bytes + chunk.length <= this.#memoryBytesMax) {
      this.#pieces.push(chunk);
      this.#bytes += chunk.length;
    } else {
      this.#file ??= namelessFile();
      for (let at = 0; at < chunk.length; ) {
        const count = writeSync(this.#file, chunk, at, chunk.length - at, this.#written);
        this.#written += count;
        at += count;
      }
    }
    this.#wake();
  }

  /** Ends a wait for bytes with none. */
  nudge(): void {
    this.#isNudged = true;
    this.#wake();
  }

  /** Nothing more comes. Who has taken all gets this error. */
  end(fault: Error): void {
    this.#fault ??= fault;
    this.#wake();
  }

  /** The next bytes, when there are some. */
  async take(): Promise<Buffer> {
    this.#isNudged = false;
    while (this.waiting === 0) {
      if (this.#fault !== undefined) throw this.#fault;
      if (this.#isNudged) return Buffer.alloc(0);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#pieces.length > 0) {
      const bytes = this.#pieces.length === 1 ? this.#pieces[0] : Buffer.concat(this.#pieces);
      this.#pieces = [];
      this.#bytes = 0;
      return bytes;
    }
    const bytes = Buffer.allocUnsafe(Math.min(READ_BYTES, this.#written - this.#read));
    const count = readSync(this.#file ?? -1, bytes, 0, bytes.length, this.#read);
    this.#read += count;
    if (this.#read === this.#written) {
      this.#read = this.#written = 0;
      ftruncateSync(this.#file ?? -1, 0);
    }
    return bytes.subarray(0, count);
  }

  close(): void {
    this.end(new Error('the link was closed'));
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
    this.#pieces = [];
    this.#bytes = this.#written = this.#read = 0;
  }
}

function namelessFile(): number {
  const folder = mkdtempSync(join(tmpdir(), 'cartwheel-follow-'));
  const file = openSync(join(folder, 'waiting'), 'w+', 0o600);
  rmSync(folder, { recursive: true });
  return file;
}
