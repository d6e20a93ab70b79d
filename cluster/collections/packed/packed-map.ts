/** A map from names to serializable values. Recent values are kept as objects, and the rest are packed off-heap. */
import type { ActorId } from '../../versioning/actor.js';
import type { Dot } from '../../versioning/object.js';
import { PackedElements } from './packed-elements.js';

export interface Packing<T> {
  /** Maximum values kept as objects. */
  readonly unpackedMax: number;
  /**
   * Whether recent values are still kept as objects after the map has outgrown `unpackedMax`. Useful for values that
   * are costly to unpack.
   */
  readonly keepsRecent?: boolean;
  /** The approximate memory of a value that is kept as an object. */
  readonly unpackedBytes: number;
  pack(value: T, name: string): Buffer;
  unpack(bytes: Buffer, name: string): T;
}

const NO_DOT: Dot = { actor: '' as ActorId, counter: 0 };

export class PackedMap<T> {
  readonly #unpacked = new Map<string, T>();
  /** Entries in `#unpacked` shadow packed entries of the same name. */
  #packed: PackedElements | undefined;

  constructor(private readonly packing: Packing<T>) {}

  /** An overwritten name may temporarily be counted twice. */
  get size(): number {
    return this.#unpacked.size + (this.#packed?.size ?? 0);
  }

  get bytes(): number {
    return this.#unpacked.size * this.packing.unpackedBytes + (this.#packed?.bytes ?? 0);
  }

  get(name: string): T | undefined {
    const packed = this.#packed;
    const unpacked = this.#unpacked.size === 0 ? undefined : this.#unpacked.get(name);
    if (unpacked !== undefined || packed?.has(name) !== true) return unpacked;
    return this.packing.unpack(packed.records.value(packed.order.pointer), name);
  }

  set(name: string, value: T): void {
    if (this.#unpacked.size >= this.packing.unpackedMax && !this.#unpacked.has(name)) this.#packAll();
    if (this.#packed === undefined || this.packing.keepsRecent) this.#unpacked.set(name, value);
    else this.#pack(this.#packed, name, value);
  }

  delete(name: string): void {
    if (this.#unpacked.size > 0) this.#unpacked.delete(name);
    this.#packed?.delete(name);
  }

  #packAll(): void {
    this.#packed ??= new PackedElements();
    for (const [name, value] of this.#unpacked) this.#pack(this.#packed, name, value);
    this.#unpacked.clear();
  }

  #pack(packed: PackedElements, name: string, value: T): void {
    packed.put({ name, value: this.packing.pack(value, name), dot: NO_DOT, expiryMs: 0 });
  }
}
