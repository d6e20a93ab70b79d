/** HOT PATH (`RequestMemory`). Storage for complete and partially received requests. */

import { bufferPool, POOLED_BYTES_MIN, type PooledBlock } from '../../../cluster/bytes/buffer-pool.js';
import { setBytes, viewOf } from '../../../cluster/bytes/short-bytes.js';
import { GATHER_BYTES_INITIAL, GATHER_BYTES_MAX, ZERO_COPY_PIECE_BYTES_MIN } from './limits.js';
import { RequestRun } from './request-run.js';

/**
 * Small requests from many clients share a slab of this size, to save allocations. Any live request pins the whole
 * slab.
 */
const SLAB_BYTES = 64 * 1024;
/** Requests larger than this fraction of a slab get their own buffer. */
const SHARED_SHARE_MAX = 1 / 4;
const EMPTY = Buffer.alloc(0);

/**
 * Accumulates a partially received request. Preallocates little, and copies each byte at most twice however small the
 * pieces are. Small or borrowed pieces are copied into blocks, and others are retained as they are.
 */
export class PendingBytes {
  #pieces: Buffer[] = [];
  #gathered: Buffer | undefined;
  #gatheredLength = 0;
  /** Blocks to return to `bufferPool`. */
  #spare: PooledBlock[] = [];
  /** The size of the next block. It doubles while small pieces arrive, so that many of them need few blocks. */
  #blockBytes = GATHER_BYTES_INITIAL;
  #total = 0;

  get length(): number {
    return this.#total;
  }

  /** Adds `chunk[start .. end)`. A borrowed chunk is copied. Any other must not change afterwards. */
  append(chunk: Buffer, start: number, end: number, isBorrowed: boolean): void {
    const count = end - start;
    this.#total += count;
    if (count >= ZERO_COPY_PIECE_BYTES_MIN && !isBorrowed) {
      this.#seal();
      this.#pieces.push(chunk.subarray(start, end));
      this.#blockBytes = GATHER_BYTES_INITIAL;
      return;
    }
    if (this.#gathered !== undefined && this.#gatheredLength + count > this.#gathered.length) {
      this.#seal();
      this.#blockBytes = Math.min(this.#blockBytes * 2, GATHER_BYTES_MAX);
    }
    if (this.#gathered === undefined) {
      this.#gathered = this.#blockOf(Math.max(this.#blockBytes, count));
      this.#gatheredLength = 0;
    }
    chunk.copy(this.#gathered, this.#gatheredLength, start, end);
    this.#gatheredLength += count;
  }

  /** Returns all added bytes, followed by `chunk[start .. end)`, as one buffer. Nothing is pending afterwards. */
  take(chunk: Buffer, start: number, end: number): Buffer {
    const spare = this.#spare;
    this.#seal();
    const joined = Buffer.allocUnsafe(this.#total + end - start);
    let at = 0;
    for (const piece of this.#pieces) at += piece.copy(joined, at);
    chunk.copy(joined, at, start, end);
    this.clear();
    for (const block of spare) bufferPool.release(block);
    return joined;
  }

  clear(): void {
    this.#pieces = [];
    this.#spare = [];
    this.#gathered = undefined;
    this.#gatheredLength = 0;
    this.#blockBytes = GATHER_BYTES_INITIAL;
    this.#total = 0;
  }

  #blockOf(bytes: number): Buffer {
    if (bytes < POOLED_BYTES_MIN) return Buffer.allocUnsafeSlow(bytes);
    const block = bufferPool.acquire(bytes);
    this.#spare.push(block);
    return block;
  }

  #seal(): void {
    if (this.#gathered === undefined) return;
    this.#pieces.push(this.#gathered.subarray(0, this.#gatheredLength));
    this.#gathered = undefined;
  }
}

/** A slab allocator for request bytes. A slab is garbage-collected once no request refers to it. */
export class RequestMemory {
  readonly #slabBytes: number;
  #slab = EMPTY;
  /** `#slab.buffer`, which calls into C++. */
  #memory = EMPTY.buffer;
  #used = 0;

  /** Use a smaller `slabBytes` if requests may be retained for long. */
  constructor(slabBytes = SLAB_BYTES) {
    this.#slabBytes = slabBytes;
  }

  /** Returns a copy of `bytes` that is never overwritten. */
  keep(bytes: Buffer): Buffer {
    if (!this.#makeRoom(bytes.length)) return ownCopy(bytes);
    return viewOf(this.#memory, this.#append(bytes), bytes.length);
  }

  /** Like `keep`, for unparsed input. The parser can then use the copy without a further view. */
  keepInput(bytes: Buffer): Buffer {
    if (!this.#makeRoom(bytes.length)) return ownCopy(bytes);
    return new RequestRun(this.#memory, this.#append(bytes), bytes.length);
  }

  /** Returns false if that many bytes should not share a slab. */
  #makeRoom(length: number): boolean {
    if (length > this.#slabBytes * SHARED_SHARE_MAX) return false;
    if (this.#used + length <= this.#slab.length) return true;
    this.#slab = Buffer.allocUnsafeSlow(this.#slabBytes);
    this.#memory = this.#slab.buffer;
    this.#used = 0;
    return true;
  }

  /** Returns the offset of the copy. */
  #append(bytes: Buffer): number {
    const from = this.#used;
    this.#used += bytes.length;
    setBytes.call(this.#slab, bytes, from);
    return from;
  }
}

/** A copy of `bytes` that keeps no other memory alive. */
export function ownCopy(bytes: Buffer): Buffer {
  const own = Buffer.allocUnsafeSlow(bytes.length);
  bytes.copy(own);
  return own;
}
