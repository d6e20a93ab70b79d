/**
 * HOT PATH. Memory for keys and records, outside V8's heap. Pieces are cut from slabs one after the other, and their
 * memory is never reused. So code that still looks at a removed record finds its bytes unchanged. A slab with little
 * left in use is emptied, and the garbage collector frees it.
 *
 * ```
 *   slab    | piece | piece | ...  free |
 *   piece   | entry i32 | bytes u32 | bytes |
 * ```
 */
import { BufferView } from '../../bytes/buffer-view.js';
import { readU32, readWord, writeU32 } from '../../bytes/words.js';
import { SLAB_BYTES, SLAB_LEFT_MIN, SLABS_EMPTIED_MAX } from './limits.js';

const HEADER_BYTES = 8;
/** Longer pieces have a slab of their own. */
const CUT_BYTES_MAX = 4096;

const NOTHING: Buffer = Buffer.alloc(0);

/** Knows where the pieces of entries are. */
export interface PieceOwner {
  /** Whether this piece still belongs to the entry. */
  isAt(entry: number, slab: number, at: number): boolean;
  /** The piece was moved to this place. */
  moved(entry: number, slab: number, at: number): void;
}

class Slab {
  used = 0;
  /** Bytes of the pieces in use. */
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
  /** The slab of the last allocated piece. `allocate` returns the position in it. */
  slab = 0;

  readonly #owner: PieceOwner;
  readonly #slabs: (Slab | undefined)[] = [];
  /** The memory of each slab, by its number. */
  readonly #bytes: Buffer[] = [];
  readonly #memory: ArrayBufferLike[] = [];
  readonly #freeNumbers: number[] = [];
  /** Slabs with so few pieces in use that they should be emptied. */
  readonly #sparse: Slab[] = [];
  #open: Slab;
  #isEmptying = false;
  /** The slice that was read last, and its position: an operation reads the same record again and again. */
  #seen: Buffer = NOTHING;
  #seenIn: Buffer = NOTHING;
  #seenAt = 0;

  constructor(owner: PieceOwner) {
    this.#owner = owner;
    this.#open = this.#add(SLAB_BYTES);
  }

  /** The memory of a slab. */
  bytesOf(slab: number): Buffer {
    return this.#bytes[slab];
  }

  /** The bytes of a slab from `at` on. */
  look(slab: number, at: number, bytes: number): Buffer {
    const held = this.#bytes[slab];
    if (this.#seenIn === held && this.#seenAt === at && this.#seen.length === bytes) return this.#seen;
    this.#seenIn = held;
    this.#seenAt = at;
    // `subarray` would ask the engine for the underlying memory each time.
    this.#seen = new BufferView(this.#memory[slab], at, bytes);
    return this.#seen;
  }

  /** Allocates a piece for the entry. Returns its position in `slab`. Other pieces may move. */
  allocate(entry: number, bytes: number): number {
    const needed = HEADER_BYTES + bytes;
    if (needed > CUT_BYTES_MAX) {
      this.emptySparse();
      const own = this.#add(needed);
      this.slab = own.number;
      return this.#cut(own, entry, bytes);
    }
    while (this.#open.used + needed > SLAB_BYTES) this.#openNext();
    this.slab = this.#open.number;
    return this.#cut(this.#open, entry, bytes);
  }

  /** Whether the piece at `at` has so many bytes. If not, it is extended where there is room behind it. */
  extend(slab: number, at: number, bytes: number): boolean {
    const open = this.#open;
    const before = readU32(this.#bytes[slab], at - 4);
    if (bytes <= before) return true;
    if (slab !== open.number || bytes > CUT_BYTES_MAX - HEADER_BYTES) return false;
    if (at + before !== open.used || at + bytes > SLAB_BYTES) return false;
    open.used += bytes - before;
    open.live += bytes - before;
    writeU32(open.bytes, at - 4, bytes);
    return true;
  }

  /**
   * Prefetches the beginning and the end of a piece: see `EntryTable.bringNear`. The processor fetches the rest by
   * itself.
   */
  bringNear(slab: number, at: number, length: number): number {
    const bytes = this.#bytes[slab];
    return bytes[at] ^ bytes[at + length - 1];
  }

  /** Frees a piece. */
  release(slab: number, at: number): void {
    const held = this.#slabOf(slab);
    held.live -= HEADER_BYTES + readU32(held.bytes, at - 4);
    if (held !== this.#open) this.#look(held);
  }

  #slabOf(number: number): Slab {
    const slab = this.#slabs[number];
    if (slab === undefined) throw new Error('a piece of memory was looked for in a slab that has gone');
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

  #cut(slab: Slab, entry: number, bytes: number): number {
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
    this.#look(full);
    this.emptySparse();
  }

  get hasSparse(): boolean {
    return this.#sparse.length > 0;
  }

  /** Empties some sparse slabs. Each call empties at least as many as can become sparse with one new slab. */
  emptySparse(): void {
    if (this.#isEmptying) return;
    this.#isEmptying = true;
    for (let count = 0; count < SLABS_EMPTIED_MAX; count++) {
      const sparse = this.#sparse.pop();
      if (sparse === undefined) break;
      if (this.#slabs[sparse.number] === sparse) this.#empty(sparse);
    }
    this.#isEmptying = false;
  }

  /** Frees a slab that is no longer used, and notes one that is worth emptying. */
  #look(slab: Slab): void {
    if (slab.live === 0) this.#drop(slab);
    else if (slab.live < slab.used * SLAB_LEFT_MIN && !slab.isListed) {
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

  #empty(slab: Slab): void {
    const { bytes, number, used } = slab;
    for (let at = HEADER_BYTES; at <= used; ) {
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
