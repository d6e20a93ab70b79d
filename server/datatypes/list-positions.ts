/**
 * Generates the names of list elements, which sort in list order. Concurrent pushes on different nodes get different
 * names, and the elements of one push stay contiguous.
 *
 * ```
 *   position u48 | writer u24        top level: each push takes the next lower or higher position
 *   … | position u32 | writer u24    nested: the elements of one push, or inserts after an element
 * ```
 *
 * Fields are big-endian because names are compared bytewise. An element sorts before those nested under it.
 */

import { LIST_POSITION_BYTES as TOP_BYTES } from '../../cluster/versioning/collection.js';
import type { Dot } from '../../cluster/versioning/object.js';

const NESTED_BYTES = 4;
const WRITER_BYTES = 3;
const TOP_MIDDLE = 2 ** 47;
const NESTED_MIDDLE = 2 ** 31;
/** The room that an insert leaves beside its neighbour. */
const STRIDE = 2 ** 14;

/** Caches the last parsed actor ID, because parsing it costs as much as the rest of a push. */
let lastWriter = { actor: '', offset: 0 };

/** A tiebreaker that concurrent writers are unlikely to share. */
export function writerOf({ actor, counter }: Dot): number {
  if (actor !== lastWriter.actor) lastWriter = { actor, offset: Number.parseInt(actor.slice(0, 6), 16) };
  return counter + lastWriter.offset;
}

/** Whether `name` consists of whole levels. */
export function isPosition(name: string): boolean {
  const nestedBytes = name.length - TOP_BYTES - WRITER_BYTES;
  return nestedBytes >= 0 && nestedBytes % (NESTED_BYTES + WRITER_BYTES) === 0;
}

/** Returns the name for a list's first element. */
export function firstPosition(writer: number): string {
  return encodeLevel(TOP_MIDDLE, TOP_BYTES, writer);
}

/** Returns a name before the head or after the tail. `end` is the name of that head or tail element. */
export function outerPosition(end: string, isBefore: boolean, writer: number): string {
  return encodeLevel(numberIn(end, 0, TOP_BYTES) + (isBefore ? -1 : 1), TOP_BYTES, writer);
}

/** Returns the name of element `index` in a multi-element push at `position`. */
export function positionWithin(position: string, index: number, writer: number): string {
  return position + encodeLevel(NESTED_MIDDLE + index, NESTED_BYTES, writer);
}

/** Returns a name for an element between two others, either of which may be missing. */
export function positionAt(before: string | undefined, after: string | undefined, writer: number): string {
  if (before !== undefined && after !== undefined) return positionBetween(before, after, writer);
  const end = before ?? after;
  return end === undefined ? firstPosition(writer) : outerPosition(end, before === undefined, writer);
}

/**
 * Uses the first level that has room. Inserts in one direction fill a level after about 100,000, and inserts that
 * always halve the newest gap after 15. No choice of names avoids that growth.
 */
function positionBetween(before: string, after: string, writer: number): string {
  let sharedBytes = 0;
  while (sharedBytes < before.length && before[sharedBytes] === after[sharedBytes]) sharedBytes++;
  const isNested = sharedBytes === before.length;
  for (let at = 0, bytes = TOP_BYTES; ; at += bytes + WRITER_BYTES, bytes = NESTED_BYTES) {
    const prefix = at <= before.length ? before.slice(0, at) : after.slice(0, at);
    const low = at < before.length ? numberIn(before, at, bytes) : undefined;
    const high = at < after.length && (isNested || at <= sharedBytes) ? numberIn(after, at, bytes) : undefined;
    if (low === undefined && high === undefined) return positionWithin(prefix, 0, writer);
    const step = Math.min(STRIDE, Math.floor(((high ?? 256 ** bytes) - (low ?? 0)) / 2));
    if (step > 0) return prefix + encodeLevel(low === undefined ? (high ?? 0) - step : low + step, bytes, writer);
    // Position 0 is never the last level, so there is always room before a name.
    if (low === undefined && high === 1) return positionWithin(prefix + encodeLevel(0, bytes, writer), 0, writer);
  }
}

/** The length of a name with this many nested levels. */
export function positionBytes(levels: number): number {
  return TOP_BYTES + WRITER_BYTES + levels * (NESTED_BYTES + WRITER_BYTES);
}

function numberIn(name: string, at: number, bytes: number): number {
  let number = 0;
  for (let i = at; i < at + bytes; i++) number = number * 256 + name.charCodeAt(i);
  return number;
}

/** Encodes one level of a name. A single `String.fromCharCode` call is much faster than appending byte by byte. */
function encodeLevel(position: number, bytes: number, writer: number): string {
  // Bitwise operators use only the low 32 bits.
  const end = String.fromCharCode(
    position >>> 24,
    (position >>> 16) & 0xff,
    (position >>> 8) & 0xff,
    position & 0xff,
    (writer >>> 16) & 0xff,
    (writer >>> 8) & 0xff,
    writer & 0xff,
  );
  const high = Math.floor(position / 2 ** 32);
  return bytes === TOP_BYTES ? String.fromCharCode(high >>> 8, high & 0xff) + end : end;
}
