/** A map by name for values that can be bytes. The latest are kept as they are, and all others packed. */
import type { ActorId } from '../../versioning/actor.js';
import type { Dot } from '../../versioning/object.js';
import { PackedElements } from './packed-elements.js';

export interface Packing<T> {
  /** How many may stay as they are. */
  readonly looseMax: number;
  /** Whether that also holds once the map has outgrown them. It pays off for values that are costly to unpack. */
  readonly keepsRecent?: boolean;
  pack(value: T, name: string): Buffer;
  unpack(bytes: Buffer, name: string): T;
}

const NO_DOT: Dot = { actor: '' as ActorId, counter: 0 };

export class PackedMap<T> {
  readonly #loose = new Map<string, T>();
  /** Those hide what this has under their names. */
  #packed: PackedElements | undefined;

  constructor(private readonly packing: Packing<T>) {}

  /** A name that was set again may count twice for a while. */
  get size(): number {
    return this.#loose.size + (this.#packed?.size ?? 0);
  }

  get(name: string): T | undefined {
    const packed = this.#packed;
    const loose = this.#loose.size === 0 ? undefined : this.#loose.get(name);
    if (loose !== undefined || packed?.has(name) !== true) return loose;
    return this.packing.unpack(packed.records.value(packed.order.place), name);
  }

  set(name: string, value: T): void {
    if (this.#loose.size >= this.packing.looseMax && !this.#loose.has(name)) this.#packAll();
    if (this.#packed === undefined || this.packing.keepsRecent) this.#loose.set(name, value);
    else this.#pack(this.#packed, name, value);
  }

  delete(name: string): void {
    if (this.#loose.size > 0) this.#loose.delete(name);
    this.#packed?.delete(name);
  }

  #packAll(): void {
    this.#packed ??= new PackedElements();
    for (const [name, value] of this.#loose) this.#pack(this.#packed, name, value);
    this.#loose.clear();
  }

  #pack(packed: PackedElements, name: string, value: T): void {
    packed.put({ name, value: this.packing.pack(value, name), dot: NO_DOT, expiryMs: 0 });
  }
}
