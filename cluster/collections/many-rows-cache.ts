/** An LRU cache of the many-row collections that stay loaded between batches. */

import type { Clock } from '../ports/clock.js';
import type { Address } from '../ring/address.js';
import type { Replica } from '../storage/replica/replica.js';
import { mayHaveRows } from './key-state.js';
import { CHEAP_ELEMENTS_MAX, LOADED_ELEMENT_BYTES, LOADED_IDLE_MS, LOADED_SHARE_MAX } from './limits.js';
import type { ManyRows } from './many-rows.js';

export class ManyRowsCache {
  /** By address name, the least recently used first. */
  readonly #entries = new Map<string, ManyRows>();
  #elements = 0;
  #peakElements = 0;

  /** `elementsMax`: how many elements fit in this node's memory. */
  constructor(
    private readonly replica: Replica,
    private readonly clock: Clock,
    private readonly elementsMax: number,
  ) {}

  get elements(): number {
    return this.#elements;
  }

  /** Returns the approximate peak memory of the cached collections since the last call. */
  takePeakBytes(): number {
    const peak = this.#peakElements;
    this.#peakElements = this.#elements;
    return peak * LOADED_ELEMENT_BYTES;
  }

  get({ name }: Address): ManyRows | undefined {
    return this.#entries.get(name);
  }

  /** Adds a collection, or updates its accounted size if it is already cached. */
  put(rows: ManyRows): void {
    const { address } = rows;
    if (this.get(address) !== rows || rows.idleSinceMs !== undefined) {
      this.remove(address);
      this.#entries.set(address.name, rows);
      rows.idleSinceMs = undefined;
    }
    this.charge(rows);
  }

  charge(rows: ManyRows): void {
    const count = rows.runs?.size ?? rows.size;
    this.#elements += count - rows.charged;
    this.#peakElements = Math.max(this.#peakElements, this.#elements);
    rows.charged = count;
  }

  remove({ name }: Address): void {
    const rows = this.#entries.get(name);
    if (rows === undefined) return;
    this.#entries.delete(name);
    this.#elements -= rows.charged;
    rows.charged = 0;
  }

  /** Drops the least recently used collections until `count` more elements fit. */
  evictFor(count: number): void {
    const idleMax = (this.replica.memoryBytesMax * LOADED_SHARE_MAX) / LOADED_ELEMENT_BYTES;
    if (this.#elements + count <= Math.min(idleMax, this.elementsMax)) return;
    const nowMs = this.clock.nowMs();
    for (const rows of this.#entries.values()) {
      if (this.#elements + count <= Math.min(idleMax, this.elementsMax)) break;
      // Avoid evicting a large, recently used collection, which would only be reloaded.
      const isCheap = nowMs - (rows.idleSinceMs ?? nowMs) > LOADED_IDLE_MS || rows.charged < CHEAP_ELEMENTS_MAX;
      if (isCheap || this.#elements + count > this.elementsMax) this.remove(rows.address);
    }
  }

  /**
   * Evicts collections whose keys were deleted, and marks the others as idle until their next use. Called periodically.
   */
  prune(): void {
    const replica = this.replica;
    for (const rows of this.#entries.values()) {
      const { address } = rows;
      const header = replica.peek(address);
      const isGone = header === null || (header !== undefined && !mayHaveRows(header));
      if (isGone || replica.elements.knownSummary(address)?.count === 0) this.remove(address);
      rows.idleSinceMs ??= this.clock.nowMs();
    }
    this.evictFor(0);
  }
}
