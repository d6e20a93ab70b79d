/** HOT PATH. */
import { copyBytes, copyOf, partOf, sharedCopyOf } from '../../../cluster/bytes/short-bytes.js';
import { spareMemory } from '../../../cluster/bytes/spare-memory.js';
import {
  REPLY_BUFFERS_KEPT,
  REPLY_BYTES_INITIAL,
  REPLY_BYTES_KEPT,
  REPLY_BYTES_UNMOVED,
  REPLY_CHUNK_BYTES,
} from './limits.js';

/** Up to this length a copying loop is faster than `Buffer.copy`. */
export const LOOP_BYTES_MAX = 48;
/** Replies such as `:1`, `+OK` and `$-1`. */
const SHARED_BYTES_MAX = 5;
const NOTHING = Buffer.alloc(0);
const UNBOUNDED = { outputBytesMax: Number.POSITIVE_INFINITY };

/**
 * The bytes of replies, one after the other. The first byte takes memory from the pool, and `clear` gives it back. An
 * empty object costs nearly nothing.
 *
 *   chunks, full       bytes
 *   ┌──────┬──────┬───┬─────────┬────────┐
 *   │      │      │   │ filled  │ free   │  What was written stays where it is, however much comes behind it;
 *   └──────┴──────┴───┴─────────┴────────┘  only the first bytes move, while `bytes` grows to the size of a chunk.
 */
export abstract class ReplyMemory {
  /**
   * The reply is longer than the client may have waiting. The connection will be closed, so further writes are ignored
   * and need no memory.
   */
  isOverfull = false;
  protected bytes: Buffer = NOTHING;
  protected filled = 0;
  /** Only long replies have any. */
  private chunks: ReplyChunks | undefined;

  constructor(
    private readonly pool: BufferPool,
    private readonly limits: { readonly outputBytesMax: number } = UNBOUNDED,
  ) {}

  /** Bytes written since `clear` that were not taken out. */
  get length(): number {
    return this.chunks === undefined ? this.filled : this.chunks.length + this.filled;
  }

  /**
   * The oldest bytes: all, or one write's worth if there is more than a chunk. Valid until the next call of any method.
   */
  first(): Buffer {
    const { chunks } = this;
    if ((chunks === undefined || chunks.length === 0) && this.filled <= REPLY_CHUNK_BYTES) {
      return partOf(this.bytes, 0, this.filled);
    }
    return (chunks === undefined || chunks.length === 0 ? this.seal() : chunks).first();
  }

  /**
   * Drops what `first` returned. If no other bytes are in the same memory, returns that memory: it goes to the pool
   * once the bytes are sent.
   */
  dropFirst(): Buffer | undefined {
    if (this.chunks !== undefined && this.chunks.length > 0) return this.chunks.dropFirst();
    const { bytes } = this;
    this.bytes = NOTHING;
    this.filled = 0;
    return bytes === NOTHING ? undefined : bytes;
  }

  /** A copy of all that was written, which is then forgotten. Nobody may change it. */
  takeAll(): Buffer {
    if (this.chunks === undefined) {
      const { bytes, filled } = this;
      this.filled = 0;
      const few = filled <= SHARED_BYTES_MAX ? sharedCopyOf(bytes, 0, filled) : copyOf(bytes, 0, filled);
      // Short memory stays for the next reply, until `clear`.
      if (bytes.length > REPLY_BYTES_KEPT) this.clear();
      return few;
    }
    const all = Buffer.allocUnsafe(this.length);
    let at = 0;
    while (this.length > 0) {
      at += this.first().copy(all, at);
      const memory = this.dropFirst();
      if (memory !== undefined) this.pool.give(memory);
    }
    return all;
  }

  /** Forgets all that was written. */
  clear(): void {
    this.drop();
    if (this.bytes !== NOTHING) this.pool.give(this.bytes);
    this.bytes = NOTHING;
    this.isOverfull = false;
  }

  /**
   * Appends everything from `other`, of which nothing was taken out. Most of it is not copied. `other` is then empty.
   */
  append(other: ReplyMemory): void {
    if (other.isOverfull) {
      this.isOverfull = true;
      this.drop();
      return;
    }
    if (other.length < REPLY_BYTES_UNMOVED) {
      this.copyIn(other.bytes, 0, other.filled);
      return;
    }
    if (this.length + other.length > this.limits.outputBytesMax) {
      this.isOverfull = true;
      this.drop();
      return;
    }
    const chunks = this.seal();
    if (other.chunks !== undefined) chunks.adopt(other.chunks);
    this.bytes = other.bytes;
    this.filled = other.filled;
    other.bytes = NOTHING;
    other.filled = 0;
  }

  /**
   * Appends bytes that others send too, and that are longer than `REPLY_BYTES_KEPT`. They are not copied, and must not
   * change.
   */
  share(bytes: Buffer): void {
    if (this.length + bytes.length > this.limits.outputBytesMax) {
      this.isOverfull = true;
      this.drop();
      return;
    }
    this.seal().add({ bytes, length: bytes.length, isShared: true });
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
    if (this.filled + count > this.bytes.length) this.grow(count);
    return this.filled;
  }

  private grow(count: number): void {
    const { outputBytesMax } = this.limits;
    if (this.length + count > outputBytesMax) {
      this.isOverfull = true;
      this.drop();
      if (count <= this.bytes.length) return;
    }
    if (this.filled >= REPLY_BYTES_UNMOVED && this.filled + count > REPLY_CHUNK_BYTES) this.seal();
    const old = this.bytes;
    if (old === NOTHING) {
      this.begin(count);
      return;
    }
    const room = outputBytesMax - this.length + this.filled;
    const size = Math.max(this.filled + count, Math.min(old.length * 2, REPLY_CHUNK_BYTES, room));
    const grown = this.pool.takeFor(size, room);
    old.copy(grown, 0, 0, this.filled);
    this.pool.give(old);
    this.bytes = grown;
  }

  /** Gets more memory, for at least `count` bytes. */
  private begin(count: number): void {
    const { length, pool } = this;
    const room = this.limits.outputBytesMax - length;
    if (length > 0 && count <= REPLY_CHUNK_BYTES && REPLY_CHUNK_BYTES <= room) {
      this.bytes = pool.takeFor(REPLY_CHUNK_BYTES, room);
      return;
    }
    this.bytes = pool.take();
    if (this.bytes.length >= count && this.bytes.length <= room) return;
    // The pool's buffer goes back if it is too short for the first write, or longer than the limit.
    pool.give(this.bytes);
    this.bytes = pool.takeFor(count, room);
  }

  /** Keeps the content of `bytes` as a finished piece. Further writes go elsewhere. */
  private seal(): ReplyChunks {
    this.chunks ??= new ReplyChunks(this.pool);
    if (this.filled > 0) this.chunks.add({ bytes: this.bytes, length: this.filled, isShared: false });
    else if (this.bytes !== NOTHING) this.pool.give(this.bytes);
    this.bytes = NOTHING;
    this.filled = 0;
    return this.chunks;
  }

  /** Drops what was written, and keeps `bytes` for further writes. */
  private drop(): void {
    this.filled = 0;
    this.chunks?.clear();
  }
}

interface Chunk {
  readonly bytes: Buffer;
  readonly length: number;
  /** Others use the memory too, so nobody may write to it. */
  readonly isShared: boolean;
}

/** The finished pieces of long replies, in their order. */
export class ReplyChunks {
  /** Bytes that were not taken out yet. */
  length = 0;
  readonly #pool: BufferPool;
  #chunks: Chunk[] = [];
  /** Bytes of the first chunk that were already taken out. */
  #taken = 0;

  constructor(pool: BufferPool) {
    this.#pool = pool;
  }

  /** Adds the first `length` bytes. Memory that is not shared belongs to this object from now on. */
  add(chunk: Chunk): void {
    this.#chunks.push(chunk);
    this.length += chunk.length;
  }

  /** Moves everything from `other` to the end of this. Nothing of `other` may have been taken out. */
  adopt(other: ReplyChunks): void {
    for (const chunk of other.#chunks) this.add(chunk);
    other.#chunks = [];
    other.length = 0;
  }

  /** The oldest bytes, as many as one write should have. There must be some. */
  first(): Buffer {
    const { bytes, length } = this.#head();
    return bytes.subarray(this.#taken, Math.min(length, this.#taken + REPLY_CHUNK_BYTES));
  }

  /** Drops what `first` returned. Returns memory that is needed only for those bytes, if there is any. */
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
    for (const { bytes, isShared } of this.#chunks) if (!isShared) this.#pool.give(bytes);
    this.#chunks = [];
    this.#taken = 0;
    this.length = 0;
  }

  #head(): Chunk {
    const chunk = this.#chunks[0];
    if (chunk === undefined) throw new Error('no bytes of replies were left to be taken');
    return chunk;
  }
}

/**
 * Memory of replies that were sent, for reuse. Buffers keep the size that they grew to, so under a steady load they
 * stop growing. Long ones are spare memory of the process.
 */
export class BufferPool {
  private readonly free: Buffer[] = [];

  take(): Buffer {
    return this.free.pop() ?? Buffer.allocUnsafeSlow(REPLY_BYTES_INITIAL);
  }

  /** A buffer of at least `count` bytes, and at most `room`, which is no less. */
  takeFor(count: number, room: number): Buffer {
    if (count > REPLY_BYTES_KEPT) {
      const block = spareMemory.take(count);
      if (block.length <= room) return block;
      spareMemory.give(block);
    }
    return Buffer.allocUnsafeSlow(count);
  }

  /** Gives a buffer back. The caller must not use it any more. */
  give(buffer: Buffer): void {
    if (buffer.length > REPLY_BYTES_KEPT) spareMemory.adopt(buffer);
    else if (this.free.length < REPLY_BUFFERS_KEPT) this.free.push(buffer);
  }
}
