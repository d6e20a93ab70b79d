/** The hints of this node, in memory. Pure: without stores, peers or clocks. */

import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { BUFFER, type Durability } from '../../storage/replica/replica.js';
import { HINT_OVERHEAD_BYTES } from './limits.js';

/** Records that `target` has missed writes of a key. The object itself is in the local replica. */
export class Hint {
  /** Incremented for each write that the target misses. */
  version = 0;
  /** The durability that the hint's row has reached. BUFFER means not stored yet. */
  durable: Durability = BUFFER;

  constructor(
    readonly target: NodeId,
    readonly address: Address,
    /** Wall-clock time of the first missed write. */
    readonly sinceMs: number,
  ) {}

  /** Memory charged against `hint-bytes-max`, excluding the object. */
  get bytes(): number {
    return HINT_OVERHEAD_BYTES + this.address.key.length;
  }
}

/** The hints for one node, as operators see them. */
export interface HintTotals {
  readonly target: NodeId;
  readonly count: number;
  /** Memory used by the hints, excluding their objects. */
  readonly bytes: number;
  /** Wall-clock creation time of the oldest hint, or 0 if there is none. */
  readonly oldestMs: number;
}

class HintsOfTarget {
  readonly byKey = new Map<string, Hint>();
  bytes = 0;
}

export class HintIndex {
  count = 0;
  bytes = 0;
  readonly #targets = new Map<NodeId, HintsOfTarget>();

  constructor(private readonly bytesMax: number) {}

  find(target: NodeId, address: Address): Hint | undefined {
    return this.#targets.get(target)?.byKey.get(indexKeyOf(address));
  }

  /** Adds a new hint. Returns false if it would exceed the memory limit. */
  add(hint: Hint): boolean {
    if (this.bytes + hint.bytes > this.bytesMax) return false;
    let hints = this.#targets.get(hint.target);
    if (hints === undefined) {
      hints = new HintsOfTarget();
      this.#targets.set(hint.target, hints);
    }
    hints.byKey.set(indexKeyOf(hint.address), hint);
    hints.bytes += hint.bytes;
    this.bytes += hint.bytes;
    this.count++;
    return true;
  }

  /** Removes a hint. Returns whether it was there. */
  remove(hint: Hint): boolean {
    const hints = this.#targets.get(hint.target);
    const indexKey = indexKeyOf(hint.address);
    if (hints?.byKey.get(indexKey) !== hint) return false;
    hints.byKey.delete(indexKey);
    hints.bytes -= hint.bytes;
    this.bytes -= hint.bytes;
    this.count--;
    if (hints.byKey.size === 0) this.#targets.delete(hint.target);
    return true;
  }

  /** Whether any node has missed writes of the key. */
  isHinted(address: Address): boolean {
    if (this.count === 0) return false;
    const indexKey = indexKeyOf(address);
    for (const hints of this.#targets.values()) if (hints.byKey.has(indexKey)) return true;
    return false;
  }

  /** The key's hints, for all nodes. */
  ofKey(address: Address): Hint[] {
    const indexKey = indexKeyOf(address);
    return [...this.#targets.values()].flatMap(({ byKey }) => byKey.get(indexKey) ?? []);
  }

  /** All hints. The set may change during the iteration. */
  *all(): Iterable<Hint> {
    for (const { byKey } of this.#targets.values()) yield* byKey.values();
  }

  countOf(target: NodeId): number {
    return this.#targets.get(target)?.byKey.size ?? 0;
  }

  /**
   * Iterates over the hints for a node, oldest first, although hints loaded from the store may be out of order. The set
   * may change during the iteration.
   */
  of(target: NodeId): Iterable<Hint> {
    return this.#targets.get(target)?.byKey.values() ?? [];
  }

  /** Returns the totals per target node. Scans all hints. */
  totals(): HintTotals[] {
    return [...this.#targets].map(([target, { byKey, bytes }]) => {
      let oldestMs = Number.POSITIVE_INFINITY;
      for (const { sinceMs } of byKey.values()) oldestMs = Math.min(oldestMs, sinceMs);
      return { target, count: byKey.size, bytes, oldestMs };
    });
  }
}

/** One string that identifies a key of a partition. It has only characters up to 255, so that each takes one byte. */
function indexKeyOf({ partition, db, key }: Address): string {
  return String.fromCharCode(partition >>> 8, partition & 0xff, db) + key;
}
