/** HOT PATH. */

import { bufferPool } from '../../../cluster/bytes/buffer-pool.js';
import { copyBytes, copyOf, partOf, sharedCopyOf } from '../../../cluster/bytes/short-bytes.js';
import {
  POOLED_BUFFER_BYTES_MAX,
  POOLED_BUFFERS_MAX,
  REPLY_BYTES_INITIAL,
  REPLY_CHUNK_BYTES,
  ZERO_COPY_REPLY_BYTES_MIN,
} from './limits.js';

/** Up to this length a copying loop is faster than `Buffer.copy`. */
export const LOOP_BYTES_MAX = 48;
/** Maximum size of the replies that `takeAll` returns as shared copies, such as `:1`, `+OK` and `$-1`. */
const SHARED_BYTES_MAX = 5;
const EMPTY = Buffer.alloc(0);
const UNBOUNDED = { outputBytesMax: Number.POSITIVE_INFINITY };

/**
 * Growable storage for encoded replies. The first write takes a buffer from the pool and `clear` returns it, so an
 * empty instance costs almost nothing.
 *
 * The content is a list of sealed `chunks`, followed by the first `filled` bytes of the current buffer `bytes`. Data is
 * moved only while the first buffer grows to the size of a chunk.
 */
export abstract class ReplyMemory {
  /**
   * Set when the output buffer limit is exceeded. The connection will be closed, so further writes are discarded and
   * need no memory.
   */
  isOverfull = false;
  protected bytes: Buffer = EMPTY;
  protected filled = 0;
  /** Allocated only for large replies. */
  #chunks: ReplyChunks | undefined;

  constructor(
    private readonly pool: BufferPool,
    private readonly limits: { readonly outputBytesMax: number } = UNBOUNDED,
  ) {}

  /** Bytes written and not yet consumed. */
  get length(): number {
    return this.#chunks === undefined ? this.filled : this.#chunks.length + this.filled;
  }

  /** The buffer that begins with the whole content, if that is at most one chunk. Unlike `first`, it creates no view. */
  get soleBuffer(): Buffer | undefined {
    return this.#chunks === undefined && this.filled <= REPLY_CHUNK_BYTES ? this.bytes : undefined;
  }

  /** Returns the next bytes to send, at most one chunk. Valid until the next method call. */
  first(): Buffer {
    const chunks = this.#chunks;
    if ((chunks === undefined || chunks.length === 0) && this.filled <= REPLY_CHUNK_BYTES) {
      return partOf(this.bytes, 0, this.filled);
    }
    return (chunks === undefined || chunks.length === 0 ? this.#seal() : chunks).first();
  }

  /**
   * Consumes the bytes that `first` returned. If that empties their buffer, returns it for the caller to release to the
   * pool once the bytes are sent.
   */
  dropFirst(): Buffer | undefined {
    if (this.#chunks !== undefined && this.#chunks.length > 0) return this.#chunks.dropFirst();
    const { bytes } = this;
    this.bytes = EMPTY;
    this.filled = 0;
    return bytes === EMPTY ? undefined : bytes;
  }

  /** Consumes all content and returns a copy, which must not be modified. */
  takeAll(): Buffer {
    if (this.#chunks === undefined) {
      const { bytes, filled } = this;
      this.filled = 0;
      const copy = filled <= SHARED_BYTES_MAX ? sharedCopyOf(bytes, 0, filled) : copyOf(bytes, 0, filled);
      // A small buffer is kept for the next reply, until `clear`.
      if (bytes.length > POOLED_BUFFER_BYTES_MAX) this.clear();
      return copy;
    }
    const all = Buffer.allocUnsafe(this.length);
    let at = 0;
    while (this.length > 0) {
      at += this.first().copy(all, at);
      const memory = this.dropFirst();
      if (memory !== undefined) this.pool.release(memory);
    }
    return all;
  }

  /** Discards the content and returns the memory to the pool. */
  clear(): void {
    this.#drop();
    if (this.bytes !== EMPTY) this.pool.release(this.bytes);
    this.bytes = EMPTY;
    this.isOverfull = false;
  }

  /**
   * Appends the content of `other`, none of which may have been consumed. Small content is copied, and large content is
   * moved out of `other`.
   */
  append(other: ReplyMemory): void {
    if (other.isOverfull) {
      this.isOverfull = true;
      this.#drop();
      return;
    }
    if (other.length < ZERO_COPY_REPLY_BYTES_MIN) {
      this.copyIn(other.bytes, 0, other.filled);
      return;
    }
    if (this.length + other.length > this.limits.outputBytesMax) {
      this.isOverfull = true;
      this.#drop();
      return;
    }
    const chunks = this.#seal();
    if (other.#chunks !== undefined) chunks.adopt(other.#chunks);
    this.bytes = other.bytes;
    this.filled = other.filled;
    other.bytes = EMPTY;
    other.filled = 0;
  }

  /**
   * Appends a buffer shared with other connections, without copying. It must be longer than `POOLED_BUFFER_BYTES_MAX`
   * and must not change.
   */
  share(bytes: Buffer): void {
    if (this.length + bytes.length > this.limits.outputBytesMax) {
      this.isOverfull = true;
      this.#drop();
      return;
    }
    this.#seal().add({ bytes, length: bytes.length, isShared: true });
  }

  protected copyIn(source: Uint8Array, start: number, end: number): void {
    const at = this.claim(end - start);
    copyBytes(source, start, end, this.bytes, at);
  }

  /** Reserves `count` bytes and counts them as written. Returns their offset. */
  protected claim(count: number): number {
    const at = this.reserve(count);
    this.filled = at + count;
    return at;
  }

  /** Reserves `count` bytes. Returns the offset at which they begin. */
  protected reserve(count: number): number {
    if (this.filled + count > this.bytes.length) this.#grow(count);
    return this.filled;
  }

  #grow(count: number): void {
    const { outputBytesMax } = this.limits;
    if (this.length + count > outputBytesMax) {
      this.isOverfull = true;
      this.#drop();
      if (count <= this.bytes.length) return;
    }
    if (this.filled >= ZERO_COPY_REPLY_BYTES_MIN && this.filled + count > REPLY_CHUNK_BYTES) this.#seal();
    const old = this.bytes;
    if (old === EMPTY) {
      this.#allocate(count);
      return;
    }
    const bytesMax = outputBytesMax - this.length + this.filled;
    const size = Math.max(this.filled + count, Math.min(old.length * 2, REPLY_CHUNK_BYTES, bytesMax));
    const grown = this.pool.takeFor(size, bytesMax);
    old.copy(grown, 0, 0, this.filled);
    this.pool.release(old);
    this.bytes = grown;
  }

  /** Starts a new buffer of at least `count` bytes. */
  #allocate(count: number): void {
    const { length, pool } = this;
    const bytesMax = this.limits.outputBytesMax - length;
    if (length > 0 && count <= REPLY_CHUNK_BYTES && REPLY_CHUNK_BYTES <= bytesMax) {
      this.bytes = pool.takeFor(REPLY_CHUNK_BYTES, bytesMax);
      return;
    }
    this.bytes = pool.take();
    if (this.bytes.length >= count && this.bytes.length <= bytesMax) return;
    // Return the buffer to the pool if it is too small for the first write or exceeds the limit.
    pool.release(this.bytes);
    this.bytes = pool.takeFor(count, bytesMax);
  }

  /** Turns `bytes` into a finished chunk. Further writes go to a new buffer. */
  #seal(): ReplyChunks {
    this.#chunks ??= new ReplyChunks(this.pool);
    if (this.filled > 0) this.#chunks.add({ bytes: this.bytes, length: this.filled, isShared: false });
    else if (this.bytes !== EMPTY) this.pool.release(this.bytes);
    this.bytes = EMPTY;
    this.filled = 0;
    return this.#chunks;
  }

  /** Drops what was written, and keeps `bytes` for further writes. */
  #drop(): void {
    this.filled = 0;
    this.#chunks?.clear();
  }
}

interface Chunk {
  readonly bytes: Buffer;
  readonly length: number;
  /** Whether the buffer is shared with other connections, and so must not be modified or pooled. */
  readonly isShared: boolean;
}

/** The sealed chunks of large replies, in order. */
export class ReplyChunks {
  /** Bytes not yet consumed. */
  length = 0;
  readonly #pool: BufferPool;
  #chunks: Chunk[] = [];
  /** Bytes already consumed from the first chunk. */
  #taken = 0;

  constructor(pool: BufferPool) {
    this.#pool = pool;
  }

  /** Appends a chunk, taking ownership of its buffer unless it is shared. */
  add(chunk: Chunk): void {
    this.#chunks.push(chunk);
    this.length += chunk.length;
  }

  /** Moves all chunks of `other` to the end of this list. None may be partly consumed. */
  adopt(other: ReplyChunks): void {
    for (const chunk of other.#chunks) this.add(chunk);
    other.#chunks = [];
    other.length = 0;
  }

  /** Returns the bytes for the next write. The list must not be empty. */
  first(): Buffer {
    const { bytes, length } = this.#head();
    return bytes.subarray(this.#taken, Math.min(length, this.#taken + REPLY_CHUNK_BYTES));
  }

  /** Consumes the bytes that `first` returned. Returns their buffer if it is now fully consumed and not shared. */
  dropFirst(): Buffer | undefined {
    const { bytes, length, isShared } = this.#head();
    const count = Math.min(length - this.#taken, REPLY_CHUNK_BYTES);
    this.#taken += count;
    this.length -= count;
    if (this.#taken < length) return undefined;
    this.#chunks.shift();
    this.#taken = 0;
    return isShared ? undefined : bytes;
  }

  clear(): void {
    for (const { bytes, isShared } of this.#chunks) if (!isShared) this.#pool.release(bytes);
    this.#chunks = [];
    this.#taken = 0;
    this.length = 0;
  }

  #head(): Chunk {
    const chunk = this.#chunks[0];
    if (chunk === undefined) throw new Error('no reply chunks left to consume');
    return chunk;
  }
}

/**
 * A pool of reply buffers. Buffers keep the size they grew to, so reallocation stops under steady load. Large buffers
 * go to the process-wide `bufferPool` instead.
 */
export class BufferPool {
  readonly #free: Buffer[] = [];

  take(): Buffer {
    return this.#free.pop() ?? Buffer.allocUnsafeSlow(REPLY_BYTES_INITIAL);
  }

  /** Returns a buffer whose size is between `count` and `bytesMax`. Requires `count` <= `bytesMax`. */
  takeFor(count: number, bytesMax: number): Buffer {
    if (count > POOLED_BUFFER_BYTES_MAX) {
      const block = bufferPool.acquire(count);
      if (block.length <= bytesMax) return block;
      bufferPool.release(block);
    }
    return Buffer.allocUnsafeSlow(count);
  }

  /** Returns a buffer to the pool. The caller must not use it afterwards. */
  release(buffer: Buffer): void {
    if (buffer.length > POOLED_BUFFER_BYTES_MAX) bufferPool.adopt(buffer);
    else if (this.#free.length < POOLED_BUFFERS_MAX) this.#free.push(buffer);
  }
}
