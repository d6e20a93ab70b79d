/** HOT PATH. */
import { BufferView, viewOf } from '../../../cluster/bytes/short-bytes.js';

/** Arguments up to this length are interned, because they are mostly recurring command names. */
const WORD_BYTES_MAX = 8;
/** Must be a power of two. */
const INTERN_TABLE_SIZE = 64;

/** Short arguments that were seen twice. Stored as copies, because a slice would pin the whole request in memory. */
const interned: (Buffer<ArrayBuffer> | undefined)[] = new Array(INTERN_TABLE_SIZE).fill(undefined);
/** For each table entry, the hash of the last argument that missed. */
const missed = new Int32Array(INTERN_TABLE_SIZE);

/**
 * A view of complete requests for redis-parser, with a faster `slice`: Node's own would dominate parsing time.
 * Arguments are immutable, so short ones can be interned.
 */
export class RequestRun extends BufferView {
  readonly #memory: ArrayBufferLike;
  readonly #from: number;

  constructor(memory: ArrayBufferLike, from: number, length: number) {
    super(memory, from, length);
    this.#memory = memory;
    this.#from = from;
  }

  /** Returns `chunk[start .. end)` without copying. */
  static over(chunk: Buffer, start: number, end: number): RequestRun {
    if (!(#memory in chunk)) return new RequestRun(chunk.buffer, chunk.byteOffset + start, end - start);
    return end - start === chunk.length ? chunk : new RequestRun(chunk.#memory, chunk.#from + start, end - start);
  }

  /** As `Buffer.slice`: the result shares the memory. */
  override slice(start = 0, end = this.length): Buffer<ArrayBuffer> {
    const length = end - start;
    if (length <= WORD_BYTES_MAX) return this.#intern(start, length);
    return viewOf(this.#memory, this.#from + start, length);
  }

  #intern(start: number, length: number): Buffer<ArrayBuffer> {
    let hash = length;
    for (let i = 0; i < length; i++) hash = (Math.imul(hash, 31) + (this[start + i] ?? 0)) | 0;
    const index = hash & (INTERN_TABLE_SIZE - 1);
    const known = interned[index];
    if (known !== undefined && this.#hasAt(start, length, known)) return known;
    const word = viewOf(this.#memory, this.#from + start, length);
    if (missed[index] === hash) interned[index] = Buffer.from(new Uint8Array(word).buffer, 0, length);
    else missed[index] = hash;
    return word;
  }

  #hasAt(start: number, length: number, known: Buffer): boolean {
    if (known.length !== length) return false;
    for (let i = 0; i < length; i++) if (this[start + i] !== known[i]) return false;
    return true;
  }
}
