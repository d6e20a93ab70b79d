/**
 * What a replica notes of rows that elements of a list or a stream share (*runs*). With it a lead knows how many elements there are, and which
 * are the last ones, without reading all rows.
 *
 * A run has the name that its first element had. Its other elements may come behind those of later rows. The *reach* says how far at most: names
 * count as numbers of `NAME_BYTES` bytes.
 */
import type { ActorId } from '../../versioning/actor.js';
import { type ObjectBytes, siblingKind } from '../../versioning/codec.js';
import { elementCount, outlineOf } from '../../versioning/collection.js';
import { siblingCount, siblingsOffset, storedValue } from '../../versioning/encoded.js';
import { COLLECTION } from '../../versioning/kinds.js';
import type { VersionVector } from '../../versioning/object.js';
import { isHidden } from '../../versioning/rows-ahead.js';

/** Enough for the id of an entry, and for a place in a list with one level below it. */
const NAME_BYTES = 17;
/** More than a double is off by. */
const ROUNDING = 1 + 2 ** -40;

/** HOT PATH. Whether a row that lives has one version of one element. */
export function isPlain(row: ObjectBytes): boolean {
  return siblingCount(row) === 1 && siblingKind(row, siblingsOffset(row)) !== COLLECTION;
}

/** HOT PATH. How many elements a row that lives has beside the first. Only right for one without siblings. */
export function moreIn(row: ObjectBytes): number {
  const at = siblingsOffset(row);
  return siblingKind(row, at) === COLLECTION ? elementCount(storedValue(row, at)) - 1 : 0;
}

/** It holds for all rows that were noted, also those that are gone. */
export class NotedRuns {
  constructor(
    /** The greatest reach. Infinite: a row has had siblings, so only a reader can tell its elements. */
    public farthest = 0,
    /** No element of a run that is shown was written before these, by actor. */
    readonly oldest = new Map<ActorId, number>(),
  ) {}

  /** A row that lives and is not plain. */
  note(name: string, row: ObjectBytes, isShown: boolean): void {
    if (siblingCount(row) > 1) {
      this.farthest = Number.POSITIVE_INFINITY;
      return;
    }
    const { last, oldest } = outlineOf(storedValue(row, siblingsOffset(row)));
    let distance = 0;
    for (let at = 0; at < NAME_BYTES; at++) distance = distance * 256 + (byteAt(last, at) - byteAt(name, at));
    this.farthest = Math.max(this.farthest, distance);
    if (!isShown) return;
    for (const { actor, counter } of oldest) {
      if (counter < (this.oldest.get(actor) ?? Number.POSITIVE_INFINITY)) this.oldest.set(actor, counter);
    }
  }

  /** Undefined: rows may have other elements than were counted, because of siblings, or because a deletion or a flush has taken some of a run. */
  reach(hidden: VersionVector, flushedUpTo: number): number | undefined {
    for (const [actor, counter] of this.oldest) {
      if (counter <= flushedUpTo || isHidden(hidden, { actor, counter })) return undefined;
    }
    return Number.isFinite(this.farthest) ? this.farthest : undefined;
  }
}

/** A name behind all elements of the rows before this one. */
export function beyond(row: string, reach: number): string {
  let number = 0n;
  for (let at = 0; at < NAME_BYTES; at++) number = number * 256n + BigInt(byteAt(row, at));
  const digits = (number + BigInt(Math.ceil(reach * ROUNDING)) + 1n).toString(16).padStart(2 * NAME_BYTES, '0');
  return Buffer.from(digits, 'hex').toString('latin1');
}

function byteAt(name: string, at: number): number {
  return at < name.length ? name.charCodeAt(at) : 0;
}
