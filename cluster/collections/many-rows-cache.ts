/** The many-row collections that stay in memory between batches, and which of them go when memory is short. */

import type { Clock } from '../ports/clock.js';
import type { Address } from '../ring/address.js';
import type { Replica } from '../storage/replica/replica.js';
import { newestKind } from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';
import { CHEAP_ELEMENTS_MAX, OPEN_ELEMENT_BYTES, OPEN_IDLE_MS, OPEN_SHARE_MAX } from './limits.js';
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

  /** About the most memory that the collections have taken since the last call. */
  takePeakBytes(): number {
    const peak = this.#peakElements;
    this.#peakElements = this.#elements;
    return peak * OPEN_ELEMENT_BYTES;
  }

  get({ name }: Address): ManyRows | undefined {
    return this.#entries.get(name);
  }

  /** Adds a collection, or updates the charge for one that is cached. */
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
  makeRoom(count: number): void {
    const idleMax = (this.replica.memoryBytesMax * OPEN_SHARE_MAX) / OPEN_ELEMENT_BYTES;
    if (this.#elements + count <= Math.min(idleMax, this.elementsMax)) return;
    const nowMs = this.clock.nowMs();
    for (const rows of this.#entries.values()) {
      if (this.#elements + count <= Math.min(idleMax, this.elementsMax)) break;
      // Dropping a long collection that is in use would only have it loaded again.
      const isCheap = nowMs - (rows.idleSinceMs ?? nowMs) > OPEN_IDLE_MS || rows.charged < CHEAP_ELEMENTS_MAX;
      if (isCheap || this.#elements + count > this.elementsMax) this.remove(rows.address);
    }
  }

  /** Drops collections whose keys are gone, and notes which are unused. Called periodically. */
  tidy(): void {
    const replica = this.replica;
    for (const rows of this.#entries.values()) {
      const { address } = rows;
      const head = replica.peek(address);
      const isGone = head === null || (head !== undefined && newestKind(head) !== LARGE);
      if (isGone || replica.elements.knownSummary(address)?.count === 0) this.remove(address);
      rows.idleSinceMs ??= this.clock.nowMs();
    }
    this.makeRoom(0);
  }
}
