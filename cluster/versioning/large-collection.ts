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

import { rowOf, TYPE_ROWS } from '../types/table.js';
import type { ActorId } from './actor.js';
import { type CollectionType, decodeSeen, encodeSeen, typeRowOf } from './collection.js';
import { covers, joinClocks, type VersionVector } from './object.js';
import { withoutCutoff } from './staged-rows.js';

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
  return Buffer.concat([Buffer.of(0, rowOf(type).code), ...clocks.map(encodeSeen)]);
}

export function decodeHeader(value: Buffer): LargeHeader {
  const end = hiddenEnd(value);
  const header = {
    type: typeRowOf(value).name,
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
  if (value[1] >= TYPE_ROWS.length) return `unknown collection type ${value[1]}`;
  const end = hiddenEnd(value);
  const clocks = [value.subarray(TYPE_END, end), ...(end < value.length ? [value.subarray(end)] : [])];
  return clocks.every((clock) => encodeSeen(decodeSeen(clock)).equals(clock))
    ? undefined
    : 'collection header is not in canonical form';
}

/**
 * Returns the clock of all writes observed by the deletion of a large collection. `rows` is the clock of its element
 * rows.
 */
export function deletionClock({ hidden, grownFrom }: LargeHeader, rows: VersionVector): VersionVector {
  return joinClocks(joinClocks(withoutCutoff(hidden), grownFrom), rows);
}
