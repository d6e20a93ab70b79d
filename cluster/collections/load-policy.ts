/** Decides whether commands that name their elements load a collection completely, which makes later ones cheaper. */

import type { Replica } from '../storage/replica/replica.js';
import { BY_NAME_COST, BY_NAME_USES_MAX, LOADED_ELEMENT_BYTES } from './limits.js';
import type { ManyRows } from './many-rows.js';
import type { ManyRowsCache } from './many-rows-cache.js';

export class LoadPolicy {
  /** By address name: the batches that have read elements by name. */
  readonly #uses = new Map<string, number>();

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

  /** Call when a collection is loaded completely. */
  noteLoaded({ address }: ManyRows): void {
    this.#uses.delete(address.name);
  }
}
