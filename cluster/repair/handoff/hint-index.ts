/** The hints of this node, in memory. Pure: without stores, peers or clocks. */

import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { BUFFER, type Durability } from '../../storage/replica/replica.js';
import { HINT_OVERHEAD_BYTES } from './limits.js';

/** Says that `target` has missed writes of a key. The object itself is in this node's replica. */
export class Hint {
  /** Rises with each write that the target has missed. */
  version = 0;
  /** How safe the hint's row is in the store. BUFFER: it is not there yet. */
  durable: Durability = BUFFER;

  constructor(
    readonly target: NodeId,
    readonly address: Address,
    /** Since when the target has missed writes of the key, by the wall clock. */
    readonly sinceMs: number,
  ) {}

  /** The memory of the hint, for `hint-bytes-max`. The object is not included. */
  get bytes(): number {
    return HINT_OVERHEAD_BYTES + this.address.key.length;
  }
}

/** The hints for one node, as operators see them. */
export interface HintTotals {
  readonly target: NodeId;
  readonly count: number;
  /** Bytes of the hints. The objects belong to the replica. */
  readonly bytes: number;
  /** Since when the oldest hint has waited, in ms of the wall clock. 0: there is none. */
  readonly oldestMs: number;
}

class HintsOfTarget {
  readonly byPlace = new Map<string, Hint>();
  bytes = 0;
}

export class HintIndex {
  count = 0;
  bytes = 0;
  readonly #targets = new Map<NodeId, HintsOfTarget>();

  constructor(private readonly bytesMax: number) {}

  find(target: NodeId, address: Address): Hint | undefined {
    return this.#targets.get(target)?.byPlace.get(placeOf(address));
  }

  /** Adds a new hint. Returns false if there is no room. */
  add(hint: Hint): boolean {
    if (this.bytes + hint.bytes > this.bytesMax) return false;
    let hints = this.#targets.get(hint.target);
    if (hints === undefined) {
      hints = new HintsOfTarget();
      this.#targets.set(hint.target, hints);
    }
    hints.byPlace.set(placeOf(hint.address), hint);
    hints.bytes += hint.bytes;
    this.bytes += hint.bytes;
    this.count++;
    return true;
  }

  /** Removes a hint. Returns whether it was there. */
  remove(hint: Hint): boolean {
    const hints = this.#targets.get(hint.target);
    const place = placeOf(hint.address);
    if (hints?.byPlace.get(place) !== hint) return false;
    hints.byPlace.delete(place);
    hints.bytes -= hint.bytes;
    this.bytes -= hint.bytes;
    this.count--;
    if (hints.byPlace.size === 0) this.#targets.delete(hint.target);
    return true;
  }

  /** Whether any node has missed writes of the key. */
  isHinted(address: Address): boolean {
    if (this.count === 0) return false;
    const place = placeOf(address);
    for (const hints of this.#targets.values()) if (hints.byPlace.has(place)) return true;
    return false;
  }

  /** All hints. The set may change during the iteration. */
  *all(): Iterable<Hint> {
    for (const { byPlace } of this.#targets.values()) yield* byPlace.values();
  }

  /** How many hints there are for a node. */
  countOf(target: NodeId): number {
    return this.#targets.get(target)?.byPlace.size ?? 0;
  }

  /**
   * The hints for a node, oldest first, except those that were loaded from the store. The set may change during the
   * iteration.
   */
  of(target: NodeId): Iterable<Hint> {
    return this.#targets.get(target)?.byPlace.values() ?? [];
  }

  /** The totals for each node. Looks at every hint. */
  totals(): HintTotals[] {
    return [...this.#targets].map(([target, { byPlace, bytes }]) => {
      let oldestMs = Number.POSITIVE_INFINITY;
      for (const { sinceMs } of byPlace.values()) oldestMs = Math.min(oldestMs, sinceMs);
      return { target, count: byPlace.size, bytes, oldestMs };
    });
  }
}

/** One string that identifies a key of a partition. It has only characters up to 255, so that each takes one byte. */
function placeOf({ partition, db, key }: Address): string {
  return String.fromCharCode(partition >>> 8, partition & 0xff, db) + key;
}
