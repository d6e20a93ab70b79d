/**
 * Statistics about *runs*: rows that pack several elements of a list or stream. They let a leader count the elements
 * and find the last ones without reading all rows.
 *
 * A run is named after its original first element, so its other elements may sort after those of later rows. The
 * *reach* is the maximum distance from a run's name to its last element, treating names as `NAME_BYTES`-byte numbers.
 */
import type { ActorId } from '../../versioning/actor.js';
import { type ObjectBytes, siblingKind } from '../../versioning/codec.js';
import { elementCount, outlineOf } from '../../versioning/collection.js';
import { siblingCount, siblingsOffset, storedValue } from '../../versioning/encoded.js';
import { COLLECTION } from '../../versioning/kinds.js';
import type { VersionVector } from '../../versioning/object.js';
import { isHidden } from '../../versioning/staged-rows.js';
import { IRREGULAR_ROWS_MAX } from './limits.js';

/** Enough for a stream entry id, or for a list position with one sublevel. */
const NAME_BYTES = 17;
/** Safety factor that exceeds the rounding error of a double. */
const ROUNDING = 1 + 2 ** -40;

/** HOT PATH. Whether a live row holds exactly one version of one element. */
export function isPlain(row: ObjectBytes): boolean {
  return siblingCount(row) === 1 && siblingKind(row, siblingsOffset(row)) !== COLLECTION;
}

/** HOT PATH. Returns a live row's element count minus one. Accurate only if the row has a single version. */
export function extraElementsIn(row: ObjectBytes): number {
  const at = siblingsOffset(row);
  return siblingKind(row, at) === COLLECTION ? elementCount(storedValue(row, at)) - 1 : 0;
}

/** Bounds over all rows ever added, including those since deleted. */
export class RunStats {
  constructor(
    /** Infinity if too many rows have had siblings. */
    public reachMax = 0,
    /** Lower bound on the write counters of elements in visible runs, by actor. */
    readonly oldest = new Map<ActorId, number>(),
    /** The rows that have had siblings. Their elements can be determined only by reading them. */
    readonly irregular = new Set<string>(),
  ) {}

  /** Records a live row for which `isPlain` is false. */
  add(name: string, row: ObjectBytes, isVisible: boolean): void {
    if (siblingCount(row) > 1) {
      if (this.irregular.size < IRREGULAR_ROWS_MAX) this.irregular.add(name);
      else if (!this.irregular.has(name)) this.reachMax = Number.POSITIVE_INFINITY;
      return;
    }
    const { last, oldest } = outlineOf(storedValue(row, siblingsOffset(row)));
    let distance = 0;
    for (let at = 0; at < NAME_BYTES; at++) distance = distance * 256 + (byteAt(last, at) - byteAt(name, at));
    this.reachMax = Math.max(this.reachMax, distance);
    if (!isVisible) return;
    for (const { actor, counter } of oldest) {
      if (counter < (this.oldest.get(actor) ?? Number.POSITIVE_INFINITY)) this.oldest.set(actor, counter);
    }
  }

  /**
   * Returns undefined if the element counts may be wrong, because of many siblings or because a deletion or flush
   * removed part of a run.
   */
  reach(hidden: VersionVector, flushedUpTo: number): number | undefined {
    for (const [actor, counter] of this.oldest) {
      if (counter <= flushedUpTo || isHidden(hidden, { actor, counter })) return undefined;
    }
    return Number.isFinite(this.reachMax) ? this.reachMax : undefined;
  }
}

/** Returns a name that sorts after every element in the rows before `row`. */
export function nameBeyond(row: string, reach: number): string {
  return moved(row, BigInt(Math.ceil(reach * ROUNDING)) + 1n);
}

/** Returns a name before which no row has an element at or after `name`. */
export function rowBefore(name: string, reach: number): string {
  return moved(name, -BigInt(Math.ceil(reach * ROUNDING)) - 1n);
}

function moved(name: string, by: bigint): string {
  let number = 0n;
  for (let at = 0; at < NAME_BYTES; at++) number = number * 256n + BigInt(byteAt(name, at));
  const digits = (number + by < 0n ? 0n : number + by).toString(16).padStart(2 * NAME_BYTES, '0');
  return Buffer.from(digits, 'hex').toString('latin1');
}

function byteAt(name: string, at: number): number {
  return at < name.length ? name.charCodeAt(at) : 0;
}
