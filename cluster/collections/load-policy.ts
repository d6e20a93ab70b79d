/** Decides whether commands that select their elements load a collection completely, which makes later ones cheaper. */

import type { Address } from '../ring/address.js';
import type { Replica } from '../storage/replica/replica.js';
import type { OrderNeed } from './data-type.js';
import {
  BY_NAME_COST,
  BY_NAME_FACTOR,
  BY_NAME_USES_MAX,
  CHEAP_ELEMENTS_MAX,
  INDEXED_COST_ELEMENTS,
  LOADED_ELEMENT_BYTES,
} from './limits.js';
import type { ManyRows } from './many-rows.js';
import type { ManyRowsCache } from './many-rows-cache.js';

export class LoadPolicy {
  /** By address name: the batches that have read elements by name. */
  readonly #uses = new Map<string, number>();
  /** By address name: the batches that have read a score index since the last `prune`. */
  readonly #indexed = new Map<string, number>();

  constructor(
    private readonly replica: Replica,
    private readonly cache: ManyRowsCache,
  ) {}

  /** Starts loading the collection by name, unless it must or should be loaded completely. */
  beginByName(rows: ManyRows, count: number): boolean {
    const { address, loader, source } = rows;
    if (count >= source.fullLoadBelow) return loader.beginByName(count);
    if (!source.isLocal) return false;
    const uses = (this.#uses.get(address.name) ?? 0) + 1;
    const bytes = this.replica.elements.bytesOf(address);
    const hasPaid = count <= uses * BY_NAME_COST.elements && bytes <= uses * BY_NAME_COST.bytes;
    // The size of the rows is unknown until some have been read or written.
    if (count === 0 || (hasPaid && bytes > 0 && this.cache.hasRoomFor(bytes + count * LOADED_ELEMENT_BYTES)))
      return false;
    if (this.#uses.size >= BY_NAME_USES_MAX) this.#uses.clear();
    this.#uses.set(address.name, uses);
    return loader.beginByName(count);
  }

  /** Whether a sorted set should stay on disk: it is too large, or it would evict others although it is rarely used. */
  usesIndex(address: Address, count: number): boolean {
    if (this.cache.isTooLarge(address)) return true;
    const hasPaid = count <= (this.#indexed.get(address.name) ?? 0) * INDEXED_COST_ELEMENTS;
    return count < CHEAP_ELEMENTS_MAX && !hasPaid && !this.cache.hasRoomFor(this.replica.elements.bytesOf(address));
  }

  noteIndexed({ name }: Address): void {
    if (this.#indexed.size >= BY_NAME_USES_MAX) this.#indexed.clear();
    this.#indexed.set(name, (this.#indexed.get(name) ?? 0) + 1);
  }

  /** Called periodically. */
  prune(): void {
    this.#indexed.clear();
  }

  /** Call when a collection is loaded completely. */
  noteLoaded({ address }: ManyRows): void {
    this.#uses.delete(address.name);
  }
}

/** Whether a command reads so many of the `count` members that the whole set should be loaded. */
export function isMostOf({ blocks }: OrderNeed, count: number, elementsMax: number): boolean {
  const needed = blocks?.by === 'rank' ? blocks.last - blocks.first : 0;
  return needed > Math.min(elementsMax, Math.max(CHEAP_ELEMENTS_MAX, count / BY_NAME_FACTOR));
}
