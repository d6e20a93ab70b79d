/**
 * The header of a large collection, whose elements are stored in separate rows.
 *
 * ```
 *   value of a sibling:  0 u8 | type u8 | V u8 | V × (actor 8 bytes | counter u64)        hidden, ordered by actor
 *                        V u8 | V × (actor 8 bytes | counter u64)                          grownFrom: format 9, left out if `hidden` covers it
 * ```
 *
 * Rows covered by the `hidden` clock belong to earlier collections under the same key and are invisible. A delete
 * therefore takes one write regardless of size, and elements added concurrently on other nodes survive.
 */

import type { ActorId } from './actor.js';
import { type CollectionType, collectionTypeOf, decodeSeen, encodeSeen, TYPES } from './collection.js';
import { keyExpiryOf } from './collection-expiry.js';
import { tombstoneClock } from './collection-fold.js';
import type { FoldedSibling } from './counter-fold.js';
import { covers, isLive, joinClocks, newerDotFirst, type Sibling, type VersionVector } from './object.js';

export interface LargeHeader {
  readonly type: CollectionType;
  readonly hidden: VersionVector;
  /**
   * The collection's clock when it outgrew a single row. Elements of a single-row sibling that this clock covers
   * already have rows or were removed.
   */
  readonly grownFrom: VersionVector;
  /** Set once the collection has met a concurrent value of another type, whose rows may lie among its own. */
  readonly isMixed?: boolean;
}

const TYPE_END = 2;
const CLOCK_ENTRY_BYTES = 16;
const EMPTY_CLOCK: VersionVector = new Map();
/** Stores `isMixed` as an entry of `hidden`, which every release preserves. No row has this actor. */
const MIXED = 'fffffffe00000001' as ActorId;

export function encodeHeader({ type, hidden, grownFrom, isMixed }: LargeHeader): Buffer {
  const stored = isMixed === true ? new Map(hidden).set(MIXED, 1) : hidden;
  const clocks = covers(hidden, grownFrom) ? [stored] : [stored, grownFrom];
  return Buffer.concat([Buffer.of(0, TYPES.indexOf(type)), ...clocks.map(encodeSeen)]);
}

export function decodeHeader(value: Buffer): LargeHeader {
  const end = hiddenEnd(value);
  const header = {
    type: TYPES[value[1]] ?? 'hash',
    hidden: value[TYPE_END] === 0 ? EMPTY_CLOCK : decodeSeen(value.subarray(TYPE_END, end)),
    grownFrom: end === value.length ? EMPTY_CLOCK : decodeSeen(value.subarray(end)),
  };
  if (!header.hidden.has(MIXED)) return header;
  return { ...header, hidden: new Map([...header.hidden].filter(([actor]) => actor !== MIXED)), isMixed: true };
}

function hiddenEnd(value: Buffer): number {
  return TYPE_END + 1 + value[TYPE_END] * CLOCK_ENTRY_BYTES;
}

/** Validates an encoded header. Returns an error message, or undefined if it is valid. */
export function headerError(value: Buffer): string | undefined {
  if (value.length <= TYPE_END || value[0] !== 0) return 'collection header is cut off';
  if (value[1] >= TYPES.length) return `unknown collection type ${value[1]}`;
  const end = hiddenEnd(value);
  const clocks = [value.subarray(TYPE_END, end), ...(end < value.length ? [value.subarray(end)] : [])];
  return clocks.every((clock) => encodeSeen(decodeSeen(clock)).equals(clock))
    ? undefined
    : 'collection header is not in canonical form';
}

/**
 * Merges headers of the same type into the newest, which then hides every row hidden by any of them or by a tombstone
 * in `others`. The header wins over a concurrent delete or a concurrent small collection of the same type (of kind
 * `smallKind`), because those writes have not seen all elements. Pure.
 */
export function foldHeaders(
  siblings: readonly Sibling[],
  others: readonly FoldedSibling[],
  nowMs: number,
  smallKind: number,
): readonly FoldedSibling[] {
  const [newest] = siblings;
  if (newest === undefined) return others;
  const { type } = decodeHeader(newest.value);
  let [hidden, grownFrom] = [tombstoneClock(others), EMPTY_CLOCK];
  let isMixed = false;
  for (const sibling of siblings) {
    const header = decodeHeader(sibling.value);
    isMixed ||= header.type !== type || header.isMixed === true;
    if (header.type !== type || !isLive(sibling, nowMs)) continue;
    hidden = joinClocks(hidden, header.hidden);
    grownFrom = joinClocks(grownFrom, header.grownFrom);
  }
  const isPart = ({ kind, tombstone, value }: FoldedSibling): boolean =>
    tombstone ? value.length > 0 : kind === smallKind && collectionTypeOf(value) === type;
  // A string or a small collection may have replaced a large one whose rows are not yet swept.
  isMixed ||= others.some((other) => !other.tombstone && !isPart(other));
  const parts = isLive(newest, nowMs) ? others.filter(isPart) : [];
  const { dot } = [newest, ...parts].reduce((a, b) => (newerDotFirst(a.dot, b.dot) <= 0 ? a : b));
  // As between one-row siblings, the latest write decides when the key expires.
  const later = parts.find((part) => isLive(part, nowMs) && newerDotFirst(part.dot, newest.dot) < 0);
  const expiryMs = later === undefined ? newest.expiryMs : keyExpiryOf(later);
  const folded: FoldedSibling = { ...newest, dot, expiryMs, value: encodeHeader({ type, hidden, grownFrom, isMixed }) };
  return [...others.filter((other) => !parts.includes(other)), folded].sort((a, b) => newerDotFirst(a.dot, b.dot));
}
