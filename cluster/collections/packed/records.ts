/**
 * HOT PATH. Encoded elements in off-heap slabs. Slabs are append-only, so a returned value never changes.
 *
 * ```
 *   record:  flags u8 | length, name | length, value | actor index | counter f64 | optional expiry f64 | optional length, sums
 *   length, index:  varints of 7 bits per byte, least significant first; the high bit marks a continuation
 * ```
 */
import { type FieldReader, FieldWriter, MalformedFields, readEach } from '../../bytes/byte-fields.js';
import { copyBytes, textOf, viewOf, writeText } from '../../bytes/short-bytes.js';
import type { ActorId } from '../../versioning/actor.js';
import type { Element } from '../../versioning/collection.js';
import { decodeSums, encodeSums } from '../../versioning/format-10/sums.js';

const SLAB_BYTES = 32 * 1024;
/** A record larger than this gets its own slab. */
const SHARED_BYTES_MAX = SLAB_BYTES / 4;

const IS_DROPPED = 1;
const HAS_EXPIRY = 2;
const HAS_SUMS = 4;
const DOUBLE_BYTES = 8;
/** Type tags in the first byte of a serialized part. */
const PART_METADATA = 0;
const PART_SLAB = 1;
const EMPTY = Buffer.alloc(0);

interface Slab {
  readonly bytes: Buffer;
  readonly memory: ArrayBufferLike;
  readonly view: DataView;
  used: number;
  live: number;
}

function newSlab(bytes: Buffer, used = 0, live = 0): Slab {
  return { bytes, memory: bytes.buffer, view: new DataView(bytes.buffer), used, live };
}

const NO_SLAB = newSlab(EMPTY);

/** A record is addressed by a *pointer*: its slab number times `SLAB_BYTES`, plus its offset in the slab. */
export class Records {
  readonly #slabs: Slab[] = [];
  readonly #freeSlabs: number[] = [];
  /** The number of the slab that is appended to. */
  #last = -1;
  readonly #actors: ActorId[] = [];
  readonly #actorNumbers = new Map<ActorId, number>();
  #liveBytes = 0;
  /** Total size of all slabs. */
  bytes = 0;
  /** The read offset in the current slab, advanced by `#length` and the other decoders. */
  #at = 0;

  /** Returns the new record's pointer. */
  add({ name, value, dot, expiryMs, sums }: Element): number {
    const actor = this.#numberOf(dot.actor);
    const summed = sums && encodeSums(sums);
    const tail = (expiryMs === 0 ? 0 : DOUBLE_BYTES) + (summed === undefined ? 0 : withLength(summed.length));
    const pointer = this.#allocate(
      1 + withLength(name.length) + withLength(value.length) + lengthBytes(actor) + DOUBLE_BYTES + tail,
    );
    const { bytes, view } = this.#slabOf(pointer);
    let at = offsetOf(pointer);
    bytes[at] = (expiryMs === 0 ? 0 : HAS_EXPIRY) | (summed === undefined ? 0 : HAS_SUMS);
    at = writeLength(bytes, at + 1, name.length);
    at = writeText(name, bytes, at);
    at = writeLength(bytes, writeBytes(bytes, at, value), actor);
    view.setFloat64(at, dot.counter, true);
    at += DOUBLE_BYTES;
    if (expiryMs !== 0) at = bytes.writeDoubleLE(expiryMs, at);
    if (summed !== undefined) writeBytes(bytes, at, summed);
    return pointer;
  }

  /** Pass `knownName` to skip decoding the name. */
  element(pointer: number, knownName?: string): Element {
    const slab = this.#slabOf(pointer);
    const { bytes } = slab;
    const flags = bytes[offsetOf(pointer)];
    const name = knownName ?? this.name(pointer);
    const value = this.value(pointer);
    const actor = this.#actors[this.#length(bytes)];
    const dot = { actor, counter: this.#double(slab) };
    const expiryMs = (flags & HAS_EXPIRY) === 0 ? 0 : this.#double(slab);
    if ((flags & HAS_SUMS) === 0) return { name, value, dot, expiryMs };
    return { name, value, dot, expiryMs, sums: decodeSums(this.#view(slab)) };
  }

  name(pointer: number): string {
    const { bytes } = this.#slabOf(pointer);
    const length = this.#nameLength(bytes, pointer);
    this.#at += length;
    return textOf(bytes, this.#at - length, this.#at);
  }

  value(pointer: number): Buffer {
    const slab = this.#slabOf(pointer);
    const length = this.#nameLength(slab.bytes, pointer);
    this.#at += length;
    return this.#view(slab);
  }

  /** Returns a negative number if the record's name sorts before `name`. */
  compare(pointer: number, name: string): number {
    const { bytes } = this.#slabOf(pointer);
    const length = this.#nameLength(bytes, pointer);
    const from = this.#at;
    const shared = Math.min(length, name.length);
    for (let char = 0; char < shared; char++) {
      const difference = bytes[from + char] - name.charCodeAt(char);
      if (difference !== 0) return difference;
    }
    return length - name.length;
  }

  /**
   * Deletes a record. If that leaves too much unused space, the slab's other records are relocated, and `moved` is
   * called with each new pointer.
   */
  drop(pointer: number, moved: (to: number) => void): void {
    const number = slabNumberOf(pointer);
    const slab = this.#slabs[number];
    const size = this.#sizeAt(slab.bytes, offsetOf(pointer));
    slab.bytes[offsetOf(pointer)] |= IS_DROPPED;
    slab.live -= size;
    this.#liveBytes -= size;
    if (number === this.#last) return;
    // A FIFO workload empties slabs in order, so it never needs compaction.
    const isWasteful = this.bytes > 1.5 * this.#liveBytes + 2 * SLAB_BYTES && slab.live < slab.used / 2;
    if (slab.live > 0 && !isWasteful) return;
    if (slab.live > 0) this.#evacuate(number, moved);
    this.#free(number);
  }

  /** Serializes all records for `restore`. They must not change during the iteration. */
  *parts(): Generator<Buffer, void> {
    const first = new FieldWriter()
      .u8(PART_METADATA)
      .u32(this.#last + 1)
      .u32(this.#actors.length);
    for (const actor of this.#actors) first.text(actor);
    yield first.finish();
    for (const { bytes, used, live } of this.#slabs) {
      yield new FieldWriter(used + 16)
        .u8(PART_SLAB)
        .u32(bytes.length)
        .u32(live)
        .bytes(bytes.subarray(0, used))
        .finish();
    }
  }

  /**
   * Appends the next part produced by `parts`. Restoring must start with an empty instance. Throws `MalformedFields`.
   */
  restore(part: FieldReader): void {
    if (part.u8() === PART_METADATA) {
      this.#last = part.u32() - 1;
      for (const actor of readEach(part, () => part.text())) this.#numberOf(actor as ActorId);
      return;
    }
    const [size, live, filled] = [part.u32(), part.u32(), part.bytes()];
    if (filled.length > size || live > filled.length) throw new MalformedFields('slab contents exceed the slab size');
    if (size === 0) {
      this.#freeSlabs.push(this.#slabs.push(NO_SLAB) - 1);
      return;
    }
    const bytes = Buffer.allocUnsafeSlow(size);
    this.#slabs.push(newSlab(bytes, filled.copy(bytes), live));
    this.bytes += size;
    this.#liveBytes += live;
  }

  #evacuate(number: number, moved: (to: number) => void): void {
    const { bytes, used } = this.#slabs[number];
    for (let at = 0, size = 0; at < used; at += size) {
      size = this.#sizeAt(bytes, at);
      if ((bytes[at] & IS_DROPPED) !== 0) continue;
      const pointer = this.#allocate(size);
      this.#liveBytes -= size;
      copyBytes(bytes, at, at + size, this.#slabOf(pointer).bytes, offsetOf(pointer));
      moved(pointer);
    }
  }

  #free(number: number): void {
    this.bytes -= this.#slabs[number].bytes.length;
    this.#slabs[number] = NO_SLAB;
    this.#freeSlabs.push(number);
  }

  #allocate(size: number): number {
    const isAlone = size > SHARED_BYTES_MAX;
    if (!isAlone && (this.#last < 0 || this.#slabs[this.#last].used + size > SLAB_BYTES)) {
      if (this.#slabs[this.#last]?.live === 0) this.#free(this.#last);
      this.#last = this.#newSlab(SLAB_BYTES);
    }
    const number = isAlone ? this.#newSlab(size) : this.#last;
    const slab = this.#slabs[number];
    slab.used += size;
    slab.live += size;
    this.#liveBytes += size;
    return number * SLAB_BYTES + slab.used - size;
  }

  #newSlab(size: number): number {
    const number = this.#freeSlabs.pop() ?? this.#slabs.length;
    this.#slabs[number] = newSlab(Buffer.allocUnsafeSlow(size));
    this.bytes += size;
    return number;
  }

  #slabOf(pointer: number): Slab {
    return this.#slabs[slabNumberOf(pointer)];
  }

  #numberOf(actor: ActorId): number {
    if (this.#actors.length > 0 && this.#actors[this.#actors.length - 1] === actor) return this.#actors.length - 1;
    const known = this.#actorNumbers.get(actor);
    if (known !== undefined) return known;
    this.#actorNumbers.set(actor, this.#actors.length);
    return this.#actors.push(actor) - 1;
  }

  #sizeAt(bytes: Buffer, from: number): number {
    this.#at = from + 1;
    this.#skip(bytes);
    this.#skip(bytes);
    this.#length(bytes);
    this.#at += (bytes[from] & HAS_EXPIRY) === 0 ? DOUBLE_BYTES : 2 * DOUBLE_BYTES;
    if ((bytes[from] & HAS_SUMS) !== 0) this.#skip(bytes);
    return this.#at - from;
  }

  #nameLength(bytes: Buffer, pointer: number): number {
    this.#at = offsetOf(pointer) + 1;
    return this.#length(bytes);
  }

  #skip(bytes: Buffer): void {
    const length = this.#length(bytes);
    this.#at += length;
  }

  #view({ bytes, memory }: Slab): Buffer {
    const length = this.#length(bytes);
    this.#at += length;
    return length === 0 ? EMPTY : viewOf(memory, this.#at - length, length);
  }

  #double({ view }: Slab): number {
    this.#at += DOUBLE_BYTES;
    return view.getFloat64(this.#at - DOUBLE_BYTES, true);
  }

  #length(bytes: Buffer): number {
    let length = 0;
    for (let shift = 0; shift < 32; shift += 7) {
      const byte = bytes[this.#at++];
      length |= (byte & 127) << shift;
      if (byte < 128) return length;
    }
    throw new RangeError('a packed record has an invalid length');
  }
}

function slabNumberOf(pointer: number): number {
  return (pointer / SLAB_BYTES) | 0;
}

function offsetOf(pointer: number): number {
  return pointer & (SLAB_BYTES - 1);
}

function lengthBytes(length: number): number {
  return length < 128 ? 1 : Math.ceil((32 - Math.clz32(length)) / 7);
}

function withLength(length: number): number {
  return lengthBytes(length) + length;
}

function writeLength(bytes: Buffer, from: number, length: number): number {
  let at = from;
  let rest = length;
  for (; rest >= 128; rest >>>= 7) bytes[at++] = 128 | (rest & 127);
  bytes[at] = rest;
  return at + 1;
}

function writeBytes(bytes: Buffer, from: number, value: Buffer): number {
  return copyBytes(value, 0, value.length, bytes, writeLength(bytes, from, value.length));
}
