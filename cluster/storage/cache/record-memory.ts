/**
 * HOT PATH. A slab allocator for keys and records, outside V8's heap. Chunks are allocated sequentially and never
 * reused, so a stale view of a removed record still sees the same bytes. A sparse slab is compacted by moving its live
 * chunks out, and is then garbage collected.
 *
 * ```
 *   slab    | chunk | chunk | ...  free |
 *   chunk   | entry i32 | bytes u32 | bytes |
 * ```
 */
import { viewOf } from '../../bytes/short-bytes.js';
import { readU32, readWord, writeU32 } from '../../bytes/words.js';
import { SLAB_BYTES, SLAB_LIVE_SHARE_MIN, SLABS_COMPACTED_MAX } from './limits.js';

const HEADER_BYTES = 8;
/** Larger chunks get a dedicated slab. */
export const SHARED_CHUNK_BYTES_MAX = 4096;

const NOTHING: Buffer = Buffer.alloc(0);

/** Tracks the location of each entry's chunk. */
export interface ChunkOwner {
  /** Whether this chunk still belongs to the entry. */
  isAt(entry: number, slab: number, at: number): boolean;
  /** Called when compaction moves the entry's chunk. */
  moved(entry: number, slab: number, at: number): void;
}

class Slab {
  used = 0;
  /** Bytes of the chunks in use. */
  live = 0;
  isListed = false;

  constructor(
    readonly number: number,
    readonly bytes: Buffer,
  ) {}
}

export class RecordMemory {
  /** Bytes of all slabs. */
  bytes = 0;
  /** Slab of the most recently allocated chunk. `allocate` returns the offset within it. */
  slab = 0;

  readonly #owner: ChunkOwner;
  readonly #slabs: (Slab | undefined)[] = [];
  /** The memory of each slab, by its number. */
  readonly #bytes: Buffer[] = [];
  readonly #memory: ArrayBufferLike[] = [];
  readonly #freeNumbers: number[] = [];
  /** Slabs waiting to be compacted. */
  readonly #sparse: Slab[] = [];
  #open: Slab;
  #isCompacting = false;
  /** Caches the last view, because an operation reads the same record repeatedly. */
  #lastView: Buffer = NOTHING;
  #lastViewSlab: Buffer = NOTHING;
  #lastViewAt = 0;

  constructor(owner: ChunkOwner) {
    this.#owner = owner;
    this.#open = this.#add(SLAB_BYTES);
  }

  bytesOf(slab: number): Buffer {
    return this.#bytes[slab];
  }

  /** Returns a view into a slab, without copying. */
  view(slab: number, at: number, bytes: number): Buffer {
    const held = this.#bytes[slab];
    if (this.#lastViewSlab === held && this.#lastViewAt === at && this.#lastView.length === bytes)
      return this.#lastView;
    this.#lastViewSlab = held;
    this.#lastViewAt = at;
    // `subarray` would ask the engine for the underlying memory each time.
    this.#lastView = viewOf(this.#memory[slab], at, bytes);
    return this.#lastView;
  }

  /** Allocates a chunk for the entry and returns its offset in `slab`. May move other chunks. */
  allocate(entry: number, bytes: number): number {
    const needed = HEADER_BYTES + bytes;
    if (needed > SHARED_CHUNK_BYTES_MAX) {
      this.compactSparse();
      const own = this.#add(needed);
      this.slab = own.number;
      return this.#allocateIn(own, entry, bytes);
    }
    while (this.#open.used + needed > SLAB_BYTES) this.#openNext();
    this.slab = this.#open.number;
    return this.#allocateIn(this.#open, entry, bytes);
  }

  /** Grows the chunk at `at` in place, if needed and possible. Returns whether it now holds `bytes` bytes. */
  extend(slab: number, at: number, bytes: number): boolean {
    const open = this.#open;
    const before = readU32(this.#bytes[slab], at - 4);
    if (bytes <= before) return true;
    if (slab !== open.number || bytes > SHARED_CHUNK_BYTES_MAX - HEADER_BYTES) return false;
    if (at + before !== open.used || at + bytes > SLAB_BYTES) return false;
    open.used += bytes - before;
    open.live += bytes - before;
    writeU32(open.bytes, at - 4, bytes);
    return true;
  }

  /** Prefetches both ends of a chunk (see `EntryTable.prefetch`). The CPU fetches the rest by itself. */
  prefetch(slab: number, at: number, length: number): number {
    const bytes = this.#bytes[slab];
    return bytes[at] ^ bytes[at + length - 1];
  }

  release(slab: number, at: number): void {
    const held = this.#slabOf(slab);
    held.live -= HEADER_BYTES + readU32(held.bytes, at - 4);
    if (held !== this.#open) this.#checkUsage(held);
  }

  #slabOf(number: number): Slab {
    const slab = this.#slabs[number];
    if (slab === undefined) throw new Error('a chunk refers to a slab that was freed');
    return slab;
  }

  #add(bytes: number): Slab {
    const number = this.#freeNumbers.pop() ?? this.#slabs.length;
    const slab = new Slab(number, Buffer.allocUnsafeSlow(bytes));
    this.#slabs[number] = slab;
    this.#bytes[number] = slab.bytes;
    this.#memory[number] = slab.bytes.buffer;
    this.bytes += bytes;
    return slab;
  }

  #allocateIn(slab: Slab, entry: number, bytes: number): number {
    const at = slab.used;
    writeU32(slab.bytes, at, entry);
    writeU32(slab.bytes, at + 4, bytes);
    slab.used += HEADER_BYTES + bytes;
    slab.live += HEADER_BYTES + bytes;
    return at + HEADER_BYTES;
  }

  #openNext(): void {
    const full = this.#open;
    this.#open = this.#add(SLAB_BYTES);
    this.#checkUsage(full);
    this.compactSparse();
  }

  get hasSparse(): boolean {
    return this.#sparse.length > 0;
  }

  /** Compacts a bounded number of sparse slabs: at least as many as can become sparse while one new slab fills. */
  compactSparse(): void {
    if (this.#isCompacting) return;
    this.#isCompacting = true;
    for (let count = 0; count < SLABS_COMPACTED_MAX; count++) {
      const sparse = this.#sparse.pop();
      if (sparse === undefined) break;
      if (this.#slabs[sparse.number] === sparse) this.#compact(sparse);
    }
    this.#isCompacting = false;
  }

  /** Frees the slab if it is unused, or queues it for compaction if it is sparse. */
  #checkUsage(slab: Slab): void {
    if (slab.live === 0) this.#drop(slab);
    else if (slab.live < slab.used * SLAB_LIVE_SHARE_MIN && !slab.isListed) {
      slab.isListed = true;
      this.#sparse.push(slab);
    }
  }

  #drop({ number, bytes }: Slab): void {
    this.#slabs[number] = undefined;
    this.#bytes[number] = NOTHING;
    this.#memory[number] = NOTHING.buffer;
    this.#freeNumbers.push(number);
    this.bytes -= bytes.length;
  }

  #compact(slab: Slab): void {
    const { bytes, number, used } = slab;
    for (let at = HEADER_BYTES; at <= used;) {
      const entry = readWord(bytes, at - HEADER_BYTES);
      const length = readU32(bytes, at - 4);
      if (this.#owner.isAt(entry, number, at)) {
        const to = this.allocate(entry, length);
        bytes.copy(this.bytesOf(this.slab), to, at, at + length);
        this.#owner.moved(entry, this.slab, to);
      }
      at += length + HEADER_BYTES;
    }
    this.#drop(slab);
  }
}
