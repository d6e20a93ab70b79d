/**
 * Buffers what the source sends. A source disconnects a replica that reads too slowly, so everything is read at once:
 * into memory first, and then into an unlinked file. If the file can't be written, the spool asks for backpressure
 * instead.
 */
import { randomUUID } from 'node:crypto';
import { closeSync, ftruncateSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import { join } from 'node:path';

const MEMORY_BYTES_MAX = 64 * 1024 * 1024;
const READ_BYTES = 1024 * 1024;

export class Spool {
  /** Number of buffered bytes not yet returned by `take`. */
  waiting = 0;
  readonly #directory: string;
  readonly #warn: (message: string) => void;
  readonly #memoryBytesMax: number;
  /** The bytes are in this order: `#pieces`, the file, `#overflow`. */
  #pieces: Buffer[] = [];
  #overflow: Buffer[] = [];
  #file: number | undefined;
  /** Offsets in the file. */
  #written = 0;
  #read = 0;
  #hasWarned = false;
  #error: Error | undefined;
  #isNudged = false;
  #wake: () => void = () => undefined;

  constructor(directory: string, warn: (message: string) => void, memoryBytesMax = MEMORY_BYTES_MAX) {
    this.#directory = directory;
    this.#warn = warn;
    this.#memoryBytesMax = memoryBytesMax;
  }

  /** Whether the sender has to pause. */
  get isFull(): boolean {
    return this.#overflow.length > 0;
  }

  add(chunk: Buffer): void {
    const fitsMemory = this.#written === 0 && this.waiting + chunk.length <= this.#memoryBytesMax;
    if (!this.isFull && fitsMemory) this.#pieces.push(chunk);
    else if (this.isFull || !this.#append(chunk)) this.#overflow.push(chunk);
    this.waiting += chunk.length;
    this.#wake();
  }

  /** Wakes a pending `take`, which returns an empty buffer. */
  nudge(): void {
    this.#isNudged = true;
    this.#wake();
  }

  /** Ends the input. Once the buffered bytes are consumed, `take` rejects with the given error. */
  end(lastError: Error): void {
    this.#error ??= lastError;
    this.#wake();
  }

  /** Waits for the next bytes. */
  async take(): Promise<Buffer> {
    this.#isNudged = false;
    while (this.waiting === 0) {
      if (this.#error !== undefined) throw this.#error;
      if (this.#isNudged) return Buffer.alloc(0);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const bytes = this.#pieces.length === 0 && this.#written > 0 ? this.#readFile() : this.#readMemory();
    this.waiting -= bytes.length;
    return bytes;
  }

  close(): void {
    this.end(new Error('the link was closed'));
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
    this.#pieces = [];
    this.#overflow = [];
    this.waiting = this.#written = this.#read = 0;
  }

  #readMemory(): Buffer {
    const pieces = this.#pieces.length > 0 ? this.#pieces : this.#overflow;
    let count = 0;
    for (let bytes = 0; count < pieces.length && bytes < READ_BYTES; count++) bytes += pieces[count].length;
    const taken = pieces.splice(0, count);
    return count === 1 ? taken[0] : Buffer.concat(taken);
  }

  #readFile(): Buffer {
    const bytes = Buffer.allocUnsafe(Math.min(READ_BYTES, this.#written - this.#read));
    const count = readSync(this.#file ?? -1, bytes, 0, bytes.length, this.#read);
    this.#read += count;
    if (this.#read === this.#written) {
      this.#read = this.#written = 0;
      ftruncateSync(this.#file ?? -1, 0);
    }
    return bytes.subarray(0, count);
  }

  /** Returns whether the whole chunk is in the file. */
  #append(chunk: Buffer): boolean {
    try {
      this.#file ??= unlinkedFile(this.#directory);
      for (let at = 0; at < chunk.length;)
        at += writeSync(this.#file, chunk, at, chunk.length - at, this.#written + at);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      if (!this.#hasWarned)
        this.#warn(`can't write the spool file, so the source has to buffer the backlog: ${reason}`);
      this.#hasWarned = true;
      return false;
    }
    this.#written += chunk.length;
    return true;
  }
}

function unlinkedFile(directory: string): number {
  const path = join(directory, `cartwheel-spool-${randomUUID()}`);
  const file = openSync(path, 'wx+', 0o600);
  unlinkSync(path);
  return file;
}
